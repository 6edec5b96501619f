#!/usr/bin/env node
// npm's consul registers services at a follower. Its watches and Node's resolver find them.
"use strict";
const assert = require("node:assert/strict");
const { Resolver } = require("node:dns/promises");
const { on } = require("node:events");
const { test } = require("node:test");

/** @type {any} Its declarations differ from what it does. */
const Consul = require("consul");

assert.ok(process.env.STORY_HTTP && process.env.STORY_DNS);
const [host, port] = process.env.STORY_HTTP.split(":");
const consul = new Consul({ host, port: Number(port) });
const { agent, catalog, health } = consul;
const resolver = new Resolver({ timeout: 30000 });
resolver.setServers([process.env.STORY_DNS]);

test("a service is found while it is healthy", async (context) => {
  const watcher = consul.watch({ method: health.service, options: { service: "web", passing: true } });
  const changes = on(watcher, "change");
  const next = async () => (await changes.next()).value?.[0];
  context.after(() => watcher.end());
  assert.deepEqual(await next(), []);

  await agent.service.register({ name: "web", tags: ["v1"], port: 80, check: { ttl: "1h", status: "passing" } });
  assert.equal((await next())[0].Service.Port, 80);
  const [server] = await resolver.resolveSrv("_web._v1.service.consul");
  assert.equal(server.port, 80);
  assert.deepEqual(await resolver.resolve4(server.name), ["127.0.0.1"]);

  await agent.check.fail({ id: "service:web", note: "no disk" });
  assert.deepEqual(await next(), []);
  assert.equal((await health.checks("web"))[0].Output, "no disk");
  await assert.rejects(resolver.resolve4("web.service.consul"), { code: "ENOTFOUND" });

  await agent.service.deregister("web");
  assert.deepEqual(await agent.service.list(), {});
  await assert.rejects(agent.check.pass("service:web"), { statusCode: 404 });
});

test("the catalog takes nodes of others", async () => {
  await catalog.register({ node: "far", address: "::1", service: { service: "db", port: 5432 } });
  assert.deepEqual(await catalog.service.list(), { consul: [], db: [] });
  assert.equal((await catalog.node.services("far")).Services.db.Port, 5432);
  assert.deepEqual(await resolver.resolve6("db.service.consul"), ["::1"]);
  await catalog.deregister({ node: "far" });
  assert.deepEqual(await catalog.service.nodes("db"), []);
  assert.equal((await catalog.node.list()).length, (await agent.members()).length);
});
