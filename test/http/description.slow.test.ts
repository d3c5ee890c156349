/** Holds the OpenAPI description, the manual and the server together. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { httpPage, read } from '../documents/blocks.ts';
import { echo, jetStream, nats, startApi } from './api.ts';

interface Schema {
  $ref?: string;
  type?: string;
  required?: string[];
  properties?: Record<string, Schema>;
  items?: Schema;
}

interface Operation {
  operationId: string;
  parameters?: { name: string; in: string }[];
  responses: Record<string, { headers?: object; content?: Record<string, { schema: Schema }> }>;
}

interface Description {
  paths: Record<string, Record<string, Operation>>;
  components: {
    schemas: Record<string, Schema>;
    responses: Record<string, { description: string }>;
  };
}

function assertFits(value: unknown, given: Schema, description: Description): void {
  const schema = description.components.schemas[given.$ref?.split('/').pop() ?? ''] ?? given;
  const type = Array.isArray(value) ? 'array' : Number.isInteger(value) ? 'integer' : typeof value;
  assert.equal(type, schema.type);
  if (Array.isArray(value)) for (const item of value) assertFits(item, schema.items!, description);
  if (schema.properties === undefined) return;
  for (const name of schema.required ?? []) assert.ok(name in (value as object), name);
  for (const [name, member] of Object.entries(value as object))
    assertFits(member, schema.properties[name] ?? assert.fail(name), description);
}

const samples: Record<string, string> = {
  subject: 'echo',
  stream: 'KV_b',
  consumer: 'C',
  bucket: 'b',
  key: 'k',
  reply: 'r',
  inbox: 'i',
  queue: 'q',
  filter: '*',
  timeout: '20000',
  batch: '1',
  start: 'all',
  revision: '1',
  purge: 'false',
  authorization: 'token',
  object: 'o',
  domain: 'here',
  after: '0',
  action: 'ack',
  group: 'g',
  priority: '1',
};
/** They exclude other parameters or need another consumer, so other tests have them. */
const elsewhere = ['apiPrefix', 'pinId', 'minPending', 'minAckPending'];
const special: Record<string, Record<string, string>> = {
  store: { subject: '$KV.b.stored' },
  followStream: { filter: '$KV.b.k' },
  putKey: { key: 'put', previousRevision: '0' },
  createKey: { key: 'created' },
  putObject: { object: 'put' },
  deleteKey: { previousRevision: '1' },
};

test('every operation of the description works as described, and there is no other', async (t) => {
  const { node, api } = await startApi(t, jetStream.replace('{', '{ domain: here,'));
  const nc = await nats(t, node.port);
  await echo(nc, 'echo');
  await (await new Kvm(nc).create('b')).put('k', 'v');
  await (await new Objm(nc).create('b')).putBlob({ name: 'o' }, Buffer.from('v'));
  const jsm = await jetstreamManager(nc);
  await jsm.consumers.add('KV_b', { durable_name: 'C', ack_policy: 'explicit' });
  const description = await api.json<Description>('GET /openapi.json');
  for (const [template, operations] of Object.entries(description.paths)) {
    for (const method of ['get', 'put', 'post', 'delete', 'patch']) {
      const operation = operations[method];
      const values = { ...samples, ...special[operation?.operationId ?? ''] };
      const path = template.slice(3).replace(/\{(\w+)\}/g, (_, name: string) => values[name]!);
      const inQuery =
        operation?.parameters?.filter(
          (one) => one.in === 'query' && !elsewhere.includes(one.name),
        ) ?? [];
      const query = inQuery.map(({ name }) => `${name}=${values[name]}`).join('&');
      const line = `${method.toUpperCase()} ${path}?${query}`;
      const response = await api.open(
        line,
        operation?.operationId === 'acknowledge' ? '[]' : undefined,
        { Accept: 'application/json' },
      );
      t.after(() => response.destroy());
      const [status = '405', described] = Object.entries(operation?.responses ?? {})[0] ?? [];
      assert.equal(String(response.statusCode), status, line);
      for (const name of Object.keys(described?.headers ?? {}))
        assert.ok(name.toLowerCase() in response.headers, name);
      const type = response.headers['content-type']?.split(';')[0];
      const schema = described ? described.content?.[type ?? '']?.schema : { $ref: 'Error' };
      assert.equal(schema === undefined, type === undefined, line);
      if (type !== 'application/json') continue;
      assertFits(
        JSON.parse(Buffer.concat(await response.toArray()).toString()),
        schema!,
        description,
      );
    }
  }
});

test('the manual has the routes and the errors of the description', async (t) => {
  const { api } = await startApi(t);
  const { paths, components } = await api.json<Description>('GET /openapi.json');
  const manual = read(httpPage);
  const routes = Object.entries(paths).flatMap(([path, operations]) =>
    Object.keys(operations).map((method) => `${method.toUpperCase()} ${path}`),
  );
  assert.deepEqual(manual.match(/(?<=^\| `)[A-Z]+ \/v1[^`]+/gm)?.sort(), routes.sort());
  assert.deepEqual(
    [...manual.matchAll(/^\| (\d{3}) \| (.*) \|$/gm)].map(([, code, text]) => [
      `Error${code}`,
      text,
    ]),
    Object.entries(components.responses).map(([name, { description }]) => [name, description]),
  );
});
