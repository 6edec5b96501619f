// The story of http2_test.py, with node:http2. An error of the session or of a stream ends the program.
"use strict";
const assert = require("node:assert/strict");
const { once } = require("node:events");
const fs = require("node:fs");
const http2 = require("node:http2");
const { setTimeout } = require("node:timers/promises");

const [url, certificate, key, pid] = process.argv.slice(2);
const session = http2.connect(url, { ca: fs.readFileSync(certificate) });

/** @param {http2.ClientHttp2Stream} stream */
async function answer(stream) {
  const [headers] = await once(stream, "response");
  let text = "";
  for await (const piece of stream) text += piece;
  return `${headers[":status"]} ${text}`;
}

async function pollsBegun() {
  const text = await answer(session.request({ ":path": "/metrics" }));
  return Number(/\ntierkv_watch_requests_total (\d+)/.exec(text)?.[1]);
}

/**
 * Returns when all of them wait in the server.
 * @param {number} n
 * @param {string} name
 */
async function polls(n, name) {
  const all = (await pollsBegun()) + n;
  const streams = Array.from({ length: n }, () => session.request({ ":path": `/watch?wait=5m&key=${name}` }));
  while ((await pollsBegun()) < all) await setTimeout(20);
  return streams;
}

/** Sends half of a value, and returns the function that sends the rest. */
function upload() {
  const stream = session.request({ ":method": "PUT", ":path": `/key/${key}` });
  stream.write("first half, ");
  return async () => assert.match(await answer(stream.end("second half")), /^200 /);
}

async function main() {
  let finish = upload();
  const waiting = (await polls(1000, key)).map(answer);
  for (let round = 0; round < 2; round++) {
    for (const stream of await polls(500, "quiet")) stream.close(http2.constants.NGHTTP2_CANCEL);
  }
  const refused = await answer(session.request({ ":path": "/livez", cookie: `a=${"Z".repeat(40000)}` }));
  assert.match(refused, key.endsWith("nginx") ? /^200 / : /^431 /);
  await finish();
  for (const text of await Promise.all(waiting)) assert.match(text, /^200 .*first half, second half/s);

  if (pid) {
    finish = upload();
    await pollsBegun();
    process.kill(Number(pid), "SIGTERM");
    const [code] = await once(session, "goaway");
    assert.equal(code, http2.constants.NGHTTP2_NO_ERROR);
    await finish();
  }
  session.close();
  process.exitCode = 0;
}

process.exitCode = 1; // Also if the story never comes to its end
main();
