/** The OpenAPI description that the server serves. It is built from the routes. */
import { errorStatuses } from './http-error.ts';
import { type ParameterName, parameters } from './parameters.ts';
import type { Result, Route } from './route.ts';
import { descriptionPath, healthPath, pathParameters, routes } from './router.ts';

const string = { type: 'string' };
const integer = { type: 'integer' };
const schemaRef = (name: string) => ({ $ref: `#/components/schemas/${name}` });
const json = (schema: object) => ({ 'application/json': { schema } });
const bytes = { 'application/octet-stream': { schema: { type: 'string', format: 'binary' } } };

const schemas = {
  Message: {
    type: 'object',
    required: ['subject', 'data'],
    properties: {
      subject: string,
      reply: string,
      header: { type: 'object', additionalProperties: { type: 'array', items: string } },
      status: { type: 'integer', description: 'The status in the NATS header, if it has one.' },
      sequence: { type: 'integer', description: 'The sequence number in its stream.' },
      position: { type: 'string', description: 'In the events of a stream: the value for after.' },
      data: { type: 'string', format: 'byte' },
    },
  },
  PubAck: {
    type: 'object',
    required: ['stream', 'seq'],
    properties: { stream: string, seq: integer, duplicate: { type: 'boolean' }, domain: string },
  },
  ObjectInfo: {
    type: 'object',
    required: ['name', 'size', 'digest', 'revision'],
    properties: {
      name: string,
      size: { type: 'integer', format: 'int64' },
      digest: string,
      modified: { type: 'string', format: 'date-time' },
      revision: integer,
    },
  },
  Error: {
    type: 'object',
    required: ['error'],
    properties: {
      error: {
        type: 'object',
        required: ['code', 'description'],
        properties: { code: integer, err_code: integer, description: string },
      },
    },
  },
};

const results: Record<Result, object> = {
  nothing: { description: 'The request is done.' },
  reply: {
    description: 'The payload of the response. With Accept: application/json, the whole message.',
    content: { ...bytes, ...json(schemaRef('Message')) },
  },
  events: {
    description:
      'One event named msg for each Message, and a final event named closed with an Error.',
    content: { 'text/event-stream': { schema: string } },
  },
  pubAck: { description: 'The message is stored.', content: json(schemaRef('PubAck')) },
  messages: {
    description: 'The messages that arrived in time. The list may be empty.',
    content: json({ type: 'array', items: schemaRef('Message') }),
  },
  value: {
    description: 'The value.',
    headers: {
      'X-Nats-Kv-Name': { schema: string },
      'X-Nats-Kv-Revision': { schema: integer },
      'X-Nats-Kv-Created': { schema: { type: 'string', format: 'date-time' } },
      'X-Nats-Kv-Delta': { schema: integer },
      'X-Nats-Kv-Operation': { schema: { type: 'string', enum: ['PUT', 'DEL', 'PURGE'] } },
    },
    content: bytes,
  },
  revision: { description: 'The new revision.', content: json(integer) },
  keys: { description: 'The keys.', content: json({ type: 'array', items: string }) },
  object: {
    description: 'The content of the object.',
    headers: { ETag: { schema: string }, 'Last-Modified': { schema: string } },
    content: bytes,
  },
  objectInfo: { description: 'The object is stored.', content: json(schemaRef('ObjectInfo')) },
  objects: {
    description: 'The objects.',
    content: json({ type: 'array', items: schemaRef('ObjectInfo') }),
  },
};

const bodies = {
  payload: { description: 'The payload.', content: bytes },
  replies: {
    description: 'The reply subjects of the messages.',
    required: true,
    content: json({ type: 'array', items: string }),
  },
  stream: { description: 'The content, of any length.', content: bytes },
};

const headerDocs = {
  'Idempotency-Key': 'Within its duplicate window, a stream stores one message for each key.',
  'Last-Event-ID': 'Resume after this id. It overrides start and after.',
};

function buildParameter(name: ParameterName, where: 'path' | 'query'): object {
  const { doc: description, schema } = parameters[name];
  return { name, in: where, required: where === 'path', description, schema };
}

function buildOperation(route: Route): object {
  const { header, result } = route;
  const errors = Object.keys(errorStatuses).map((status) => [
    status,
    { $ref: `#/components/responses/Error${status}` },
  ]);
  return {
    operationId: route.id,
    summary: route.summary,
    parameters: [
      ...pathParameters(route).map((name) => buildParameter(name, 'path')),
      ...route.query.map((name) => buildParameter(name, 'query')),
      ...(header
        ? [{ name: header, in: 'header', description: headerDocs[header], schema: string }]
        : []),
    ],
    requestBody: route.body && bodies[route.body],
    responses: {
      [result === 'nothing' ? 204 : 200]: results[result],
      ...Object.fromEntries(errors),
    },
  };
}

function buildPaths(): object {
  const own = {
    operationId: 'describe',
    summary: 'Get this description.',
    security: [],
    responses: { 200: { description: 'An OpenAPI document.', content: json({ type: 'object' }) } },
  };
  const health = {
    operationId: 'checkHealth',
    summary: 'Ask whether a load balancer should send requests to this server.',
    security: [],
    responses: {
      200: { description: 'It should.', content: json({ type: 'object' }) },
      503: { $ref: '#/components/responses/Error503' },
    },
  };
  const paths: Record<string, Record<string, object>> = {
    [descriptionPath]: { get: own },
    [healthPath]: { get: health },
  };
  for (const route of routes)
    (paths[route.path] ??= {})[route.method.toLowerCase()] = buildOperation(route);
  return paths;
}

export function buildOpenApi(): object {
  const errors = Object.entries(errorStatuses).map(([status, description]) => [
    `Error${status}`,
    { description, content: json(schemaRef('Error')) },
  ]);
  return {
    openapi: '3.0.3',
    info: {
      title: 'tnatsd HTTP API',
      version: '1',
      description: 'The HTTP header NatsH-X is the message header X, in requests and responses.',
    },
    security: [{ bearer: [] }, { basic: [] }, {}],
    paths: buildPaths(),
    components: {
      schemas,
      responses: Object.fromEntries(errors),
      securitySchemes: {
        bearer: { type: 'http', scheme: 'bearer' },
        basic: { type: 'http', scheme: 'basic' },
      },
    },
  };
}
