#!/usr/bin/env node
// npm's consul against a follower: keys, watches, transactions, sessions and locks.
"use strict";
const assert = require("node:assert/strict");
const { on } = require("node:events");
const { test } = require("node:test");

/** @type {any} Its declarations differ from what it does. */
const Consul = require("consul");

assert.ok(process.env.STORY_HTTP);
const [host, port] = process.env.STORY_HTTP.split(":");
const consul = new Consul({ host, port: Number(port) });
const { kv, session } = consul;

/**
 * Watches until the test ends. Returns a function that waits for the next state.
 * @param {import("node:test").TestContext} context
 * @param {Function} method
 * @param {object} options
 */
function watch(context, method, options) {
  const watcher = consul.watch({ method, options });
  const changes = on(watcher, "change");
  context.after(() => watcher.end());
  return async () => (await changes.next()).value?.[0];
}

test("keys are set, compared, listed and deleted", async () => {
  assert.equal(await kv.get("app/ç a"), undefined);
  assert.equal(await kv.set({ key: "app/ç a", value: "1", cas: 0, flags: 7 }), true);
  const { Value, Flags, ModifyIndex } = await kv.get({ key: "app/ç a", consistent: true });
  assert.deepEqual([Value, Flags], ["1", 7]);
  assert.equal(await kv.set({ key: "app/ç a", value: "2", cas: ModifyIndex }), true);
  assert.ok(!(await kv.set({ key: "app/ç a", value: "3", cas: ModifyIndex })));
  await kv.set("app/b/c", Buffer.from([0, 255]));
  assert.deepEqual((await kv.get({ key: "app/b/c", buffer: true, stale: true })).Value, Buffer.from([0, 255]));
  assert.deepEqual(await kv.keys({ key: "app/", separator: "/" }), ["app/b/", "app/ç a"]);
  await kv.del({ key: "app/", recurse: true });
  assert.equal(await kv.get({ key: "app/", recurse: true }), undefined);
});

test("a watch sees a key come and go", async (context) => {
  const next = watch(context, kv.get, { key: "watched" });
  assert.equal(await next(), undefined);
  await kv.set("elsewhere", "1");
  await kv.set("watched", "1");
  assert.equal((await next()).Value, "1");
  await kv.del("watched");
  assert.equal(await next(), undefined);
});

test("a transaction does all or nothing", async () => {
  const set = { KV: { Verb: "set", Key: "txn/a", Value: "MQ==" } };
  await assert.rejects(consul.transaction.create([set, { KV: { Verb: "get", Key: "txn/b" } }]), { statusCode: 409 });
  assert.equal(await kv.get("txn/a"), undefined);
  const { Results } = await consul.transaction.create([set, { KV: { Verb: "get-tree", Key: "txn/" } }]);
  assert.deepEqual(Results[1].KV, { ...(await kv.get("txn/a")), Value: "MQ==" });
});

test("a lock passes on when its session ends", async (context) => {
  const first = (await session.create({ name: "first", ttl: "600s", lockdelay: "0s" })).ID;
  const second = (await session.create()).ID;
  assert.equal((await session.renew(first))[0].Name, "first");
  assert.equal(await kv.set({ key: "locks/a", value: "1", acquire: first }), true);
  assert.ok(!(await kv.set({ key: "locks/a", value: "2", acquire: second })));
  const nextTree = watch(context, kv.get, { key: "locks/", recurse: true });
  assert.equal((await nextTree())[0].Session, first);
  await session.destroy(first);
  assert.equal((await nextTree())[0].Session, undefined);
  assert.equal(await kv.set({ key: "locks/a", value: "2", acquire: second }), true);
  assert.equal((await nextTree())[0].LockIndex, 2);
  assert.equal(await kv.set({ key: "locks/a", value: "", release: second }), true);
});
