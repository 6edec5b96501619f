// Loads, follows and edits keys over HTTP/2, with Node.js alone. See ../app-config.md.
import {randomUUID} from 'node:crypto';
import {once} from 'node:events';
import {connect} from 'node:http2';
import {text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';

const nodes = (process.env.TIERKV_ENDPOINTS ?? '127.0.0.1:8091').split(',');
let turn = 0;
// A session's errors also reach its requests.
const connectNext = () => connect(`http://${nodes[turn++ % nodes.length]}`).on('error', () => {});
let session = connectNext();

/** @param {Record<string, string>} headers @param {string} [body] */
async function attempt(headers, body) {
  const stream = session.request(headers, {signal: AbortSignal.timeout(15_000)}).end(body);
  const closed = once(stream, 'close').then(() => Promise.reject(new Error('the connection was lost')));
  const [head] = await Promise.race([once(stream, 'response'), closed]);
  const content = await text(stream);
  if (stream.rstCode) throw new Error('the response was cut short');
  return {status: head[':status'], etag: head.etag, body: content};
}

/** Tries the nodes in turn for a minute. @param {string} path @param {string} [body] */
async function request(path, headers = {}, body) {
  for (const deadline = Date.now() + 60_000; ; await sleep(200)) {
    const response = await attempt({':path': path, 'tierkv-forward': 'true', ...headers}, body)
      .catch(error => ({status: 503, etag: '', body: String(error)}));
    if ([200, 410, 412].includes(response.status)) return response;
    if (![429, 503].includes(response.status) || Date.now() > deadline) throw new Error(`${path}: ${response.body}`);
    session.destroy();
    session = connectNext();
  }
}

/** Yields all keys of the prefix, now and after changes. @param {string} prefix */
async function* follow(prefix) {
  const path = `/watch?prefix=${encodeURIComponent(prefix)}&wait=10s`;
  for (;;) { // After a 410 the history has lost our revision: load again
    const keys = new Map();
    let response = await request(`${path}&initial=true`);
    for (let loading = true; response.status !== 410; loading = false) {
      const {revision, events} = JSON.parse(response.body);
      for (const {type, key, value} of events) type === 'put' ? keys.set(key, value) : keys.delete(key);
      if (loading || events.length) yield Object.fromEntries(keys);
      response = await request(`${path}&after=${revision}`);
    }
  }
}

/** Starts over if another client writes first. @param {string} key @param {(value: string) => string} change */
async function edit(key, change) {
  const path = `/key/${encodeURIComponent(key)}`;
  for (;;) {
    const {etag, body} = await request(`${path}?raw`);
    const value = change(body);
    // All attempts share one Idempotency-Key, so the cluster applies at most one.
    const headers = {':method': 'PUT', 'if-match': etag, 'idempotency-key': randomUUID()};
    if ((await request(path, headers, value)).status === 200) return value;
  }
}

const [verb, name] = process.argv.slice(2);
if (verb === 'follow' && name) for await (const keys of follow(name)) console.log(JSON.stringify(keys));
else if (verb === 'increment' && name) console.log(await edit(name, value => String(BigInt(value) + 1n)));
else throw new Error('usage: config.mjs follow PREFIX | increment KEY');
session.close();
