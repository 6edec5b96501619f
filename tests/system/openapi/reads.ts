// Each kind of read through a client that is generated from docs/openapi.json, without a cast.
// tests/lint/scripts generates the module tierkv-api, and checks this file strictly. Nothing runs.
import createClient from 'openapi-fetch';
import type { components, paths } from 'tierkv-api';

type Row = components['schemas']['Row'];
type Text = string | undefined;

const client = createClient<paths, 'application/json'>();

export async function value(key: string): Promise<Text> {
  const { data, error } = await client.GET('/key/{key}', { params: { path: { key } } });
  if (error && error.error.code !== 'not_found') throw new Error(error.error.message);
  return data?.[key];
}

export async function valueAndRevision(key: string): Promise<[Text, number]> {
  const { data } = await client.GET('/key/{key}', { params: { path: { key }, query: { meta: true } } });
  return [data?.value, Number(data?.revision)];
}

export async function bytes(key: string): Promise<ArrayBuffer | undefined> {
  const params = { path: { key }, query: { raw: true } };
  return (await client.GET('/key/{key}', { params, parseAs: 'arrayBuffer' })).data;
}

export async function part(key: string, pointer: string): Promise<Text> {
  const params = { path: { key }, query: { pointer } };
  return (await client.GET('/key/{key}', { params, parseAs: 'text' })).data;
}

export async function page(prefix: string, start: string): Promise<[Row[], Text]> {
  const { data } = await client.GET('/key', { params: { query: { prefix, start, level: 'stale' } } });
  return [data?.keys ?? [], data?.next];
}

export async function count(prefix: string): Promise<number | undefined> {
  return (await client.GET('/key', { params: { query: { prefix, count: true } } })).data?.count;
}

export async function keyAndPrefix(key: string, prefix: string): Promise<[Text, Row[] | undefined]> {
  const { data } = await client.POST('/txn', {
    params: { query: { level: 'stale' } },
    body: { then: [{ get: key }, { get: prefix, prefix: true }] },
  });
  return [data?.results?.[0]?.value, data?.results?.[1]?.keys];
}

export async function changedKeys(key: string, after: number): Promise<Text[] | undefined> {
  const { data } = await client.GET('/watch', { params: { query: { key, after } } });
  return data?.events.map((event) => event.key);
}

export async function earlierValues(key: string): Promise<Text[] | undefined> {
  const { data } = await client.GET('/history/{key}', { params: { path: { key } } });
  return data?.versions.map((version) => version.value);
}

// The types are precise enough to catch a typo.
export async function typo(prefix: string): Promise<unknown> {
  const { data } = await client.GET('/key', { params: { query: { prefix } } });
  // @ts-expect-error
  return data?.keys[0].valeu;
}
