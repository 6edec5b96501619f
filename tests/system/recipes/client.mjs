// One client of recipes_test.py: `node client.mjs ROLE NAME`. The test writes recipes.mjs from the page.
// A client reports in lines of words, and the test steers it by creating files. SIGUSR2 aborts `stop`.
import {createHash} from 'node:crypto';
import {existsSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {campaign, follow, leaderLock, read, register, request, update, withLock} from './recipes.mjs';

const SHORT_TTL_MS = 2000;
const LONG_TTL_MS = 600_000; // Outlasts the test, so only a release frees the lock
const [role, name] = process.argv.slice(2);
const stop = new AbortController();
const plusOne = (n = 0) => String(Number(n) + 1);

async function repeatUntilStopped(step) {
  for (let round = 0; !existsSync('stop'); round++) {
    await step(round);
    await sleep(10);
  }
  console.log('stopped');
}

// Only the lock protects this increment.
async function incrementUnder(lock, beforeWrite = () => {}) {
  const {value} = await read('counter');
  beforeWrite();
  console.log(await lock.write([{put: 'counter', value: plusOne(value)}]) ? 'written' : 'refused');
}

// Each round leaves a key behind, so no later change hides a missed one.
async function writeToFolder(round) {
  const then = [{put: `folder/${name}/${round}`, value: 'new'}, {delete: `folder/old/${round}`}];
  await request('POST', '/txn', {then});
  console.log('written');
}

// The process led at some moment between the two times. All processes share this clock.
async function campaignAndReport(ttlMs) {
  setInterval(() => {
    const before = process.hrtime.bigint();
    const lock = leaderLock();
    if (lock) console.log(`leads ${lock.token} ${before} ${process.hrtime.bigint()}`);
  }, 20);
  await campaign('leader', ttlMs, stop.signal);
  console.log('stopped');
}

async function registerUntilAborted(ttlMs) {
  await register(`web/${name}`, `address of ${name}`, ttlMs, stop.signal);
  console.log('stopped');
}

const roles = {
  incrementer: () => repeatUntilStopped(async () => {
    await update('counter', plusOne);
    console.log('written');
  }),

  writer: () => repeatUntilStopped(writeToFolder),

  async follower() {
    let isFirst = true;
    for await (const keys of follow('folder/')) {
      if (isFirst) await request('PUT', `/key/folder/between-load-and-watch/${name}`, 1);
      isFirst = false;
      const lines = [...keys].map(([key, value]) => `${key}=${value}`).sort();
      console.log('state', createHash('sha256').update(lines.join('\n')).digest('hex'));
      while (keys.has('folder/pause') && !existsSync('resume')) await sleep(20);
    }
  },

  holder: () => repeatUntilStopped(() => withLock('lock', LONG_TTL_MS, incrementUnder)),

  pausedHolder: () => withLock('lock', SHORT_TTL_MS, lock => incrementUnder(lock, () => {
    process.kill(process.pid, 'SIGSTOP');
  })),

  candidate: () => campaignAndReport(SHORT_TTL_MS),
  lastingCandidate: () => campaignAndReport(LONG_TTL_MS),

  instance: () => registerUntilAborted(SHORT_TTL_MS),
  lastingInstance: () => registerUntilAborted(LONG_TTL_MS),

  // Reports the outcome of each write: the code of its failure, or that of the failure's cause.
  reporter: () => repeatUntilStopped(() => update('app/counter', plusOne).then(
    () => console.log('written'),
    ({cause}) => console.log(cause.cause?.code ?? cause.code))),
};

process.on('SIGUSR2', () => stop.abort());
setInterval(() => {}, 60_000); // The test takes any exit for a failure
await roles[role]();
