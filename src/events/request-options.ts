/**
 * The options of requests, as JSON: keys, types and the names of the structs that error texts carry
 * are those of nats-server. Every request may also say which servers should answer.
 */
import { goStruct } from '../base/go-json-decode.ts';
import type { GoShape, GoType } from '../base/go-struct-decode.ts';

const filterFields: Record<string, GoType> = {
  server_name: 'string',
  cluster: 'string',
  host: 'string',
  exact_match: 'bool',
  tags: { list: 'string' },
  domain: 'string',
};

/** `name` as in `Connz`: the struct is ConnzEventOptions. */
function eventOptions(name: string, own: Record<string, GoType>): GoShape {
  return goStruct(`${name}EventOptions`, { ...own, ...filterFields });
}

const connz = eventOptions('Connz', {
  sort: { scalar: 'string', name: 'server.SortOpt' },
  auth: 'bool',
  subscriptions: 'bool',
  subscriptions_detail: 'bool',
  offset: 'int',
  limit: 'int',
  cid: 'uint64',
  mqtt_client: 'string',
  state: { scalar: 'int', name: 'server.ConnState' },
  user: 'string',
  acc: 'string',
  filter_subject: 'string',
});

export const requestStructs = {
  STATSZ: eventOptions('Statsz', {}),
  VARZ: eventOptions('Varz', {}),
  SUBSZ: eventOptions('Subsz', {
    offset: 'int',
    limit: 'int',
    subscriptions: 'bool',
    account: 'string',
    test: 'string',
  }),
  CONNZ: connz,
  ROUTEZ: eventOptions('Routez', { subscriptions: 'bool', subscriptions_detail: 'bool' }),
  GATEWAYZ: eventOptions('Gatewayz', {
    name: 'string',
    accounts: 'bool',
    account_name: 'string',
    subscriptions: 'bool',
    subscriptions_detail: 'bool',
  }),
  LEAFZ: eventOptions('Leafz', { subscriptions: 'bool', account: 'string' }),
  ACCOUNTZ: eventOptions('Accountz', { account: 'string' }),
  ACCSTATZ: eventOptions('AccountStatz', { accounts: { list: 'string' }, include_unused: 'bool' }),
  ACCOUNTINFO: eventOptions('AccInfo', {}),
  JSZ: eventOptions('Jsz', {
    account: 'string',
    accounts: 'bool',
    streams: 'bool',
    consumer: 'bool',
    direct_consumer: 'bool',
    config: 'bool',
    leader_only: 'bool',
    offset: 'int',
    limit: 'int',
    raft: 'bool',
    stream_leader_only: 'bool',
  }),
  HEALTHZ: eventOptions('Healthz', {
    'js-enabled': 'bool',
    'js-enabled-only': 'bool',
    'js-server-only': 'bool',
    'js-meta-only': 'bool',
    'leaf-remotes-connected': 'bool',
    'operators-valid': 'bool',
    account: 'string',
    stream: 'string',
    consumer: 'string',
    details: 'bool',
  }),
  PROFILEZ: eventOptions('Profilez', { name: 'string', debug: 'int', duration: 'time.Duration' }),
  EXPVARZ: eventOptions('Expvarz', {}),
  IPQUEUESZ: eventOptions('Ipqueuesz', { all: 'bool', filter: 'string' }),
  RAFTZ: eventOptions('Raftz', { account: 'string', group: 'string' }),
} as const satisfies Record<string, GoShape>;

/** Of a command: only the filter, not embedded in anything. */
export const commandStruct = goStruct('EventFilterOptions', filterFields);

export const kickStruct = goStruct('KickClientReq', { cid: 'uint64' });

export const lameDuckStruct = goStruct('LDMClientReq', { cid: 'uint64' });

export const connectionsStruct = goStruct('accNumConnsReq', { acc: 'string' });

export const countStruct = goStruct('accNumSubsReq', {
  acc: 'string',
  subject: 'string',
  queue: { scalar: 'string', name: '[]uint8' },
});
