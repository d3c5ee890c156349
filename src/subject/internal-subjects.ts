/**
 * Every subject on which the server listens for itself, and who may send there. docs/INTERNAL-SUBJECTS.md has the same list,
 * and test/security/internal-subjects/list.slow.test.ts fails when the two differ, or when a subscription has no row.
 *
 * A server cannot tell who is behind a message that comes over a route. So each server checks a message where it enters:
 * - what clients and devices publish, and their reply subjects: client/reserved.ts;
 * - what comes from other servers or from another account: deliver/internal-gate.ts;
 * - subjects to which a user makes the server send: reserved-destination.ts.
 *
 * Where the senders depend on what an inbox is for, a mark in its name says so, and every entrance can read it.
 */

/** Each includes those below it, up to `members`. Users of the system account may send anything in that account. */
export type Senders =
  /** Every user whose permissions allow it. */
  | 'clients'
  /** Servers, also those behind any leaf node connection of the account. */
  | 'leafNodes'
  /** The same. But where no leaf node can use this server's MQTT sessions, what one sends only passes through. */
  | 'sessionSharers'
  /** Servers of the cluster, behind gateways, and leaf nodes that share the system account and the JetStream domain. */
  | 'members'
  /** The Raft groups of `members`, and nothing else that those send. */
  | 'raft'
  | 'nobody'
  /** The server listens in the system account only. In other accounts these subjects mean nothing. */
  | 'operators';

export interface InternalSubject {
  /** A token that ends in `*` stands for all that begin so. The most specific pattern of the table decides. */
  readonly patterns: readonly string[];
  readonly senders: Senders;
  /** Consumers may deliver there. Other readers would take the stored subject for the one that they listen on. */
  readonly takesDeliveries?: true;
  /** A leaf node may not name it as a reply subject: the server would ask with its own rights. */
  readonly takesRequests?: true;
  /** The last token loses `marks.members` when the subject comes from a leaf node that is no member. */
  readonly losesMark?: true;
}

/** The first character of the last token of an inbox. The random names of nats-server begin with neither. */
export const marks = {
  members: '_',
  /** Also leaf nodes, but no clients. */
  servers: '-',
  /** What is left of `members`; see `losesMark`. */
  lost: 'x',
  /** Of the reply subject that an import gives a user's request for a consumer; see `mayBeOfServer`. */
  users: '=',
} as const;

/** In a pattern: the name of the consumer of an MQTT session. */
export const sessionConsumer = '<session>';

export const internalSubjects: readonly InternalSubject[] = [
  // Replication.
  { patterns: ['$NRG.*.>'], senders: 'raft' },
  { patterns: ['$JSC.>'], senders: 'members' },

  // Mirrors, sources and declared streams: responses, deliveries and flow control.
  { patterns: ['$JSC.R._*', '$JSC.R.*.*.*.*._*'], senders: 'members' },
  { patterns: ['$JS.M._*', '$JS.S._*'], senders: 'members', takesDeliveries: true },
  { patterns: ['$JS.FC.*.*._*', '$JS.FC.*.*.*.*._*'], senders: 'members' },
  { patterns: ['$JSC.R.>'], senders: 'leafNodes' },
  { patterns: ['$JS.M.*', '$JS.S.*'], senders: 'leafNodes', takesDeliveries: true },
  { patterns: ['$JS.FC.*.*.-*', '$JS.FC.*.*.*.*.-*'], senders: 'leafNodes' },
  { patterns: ['_R_.*.-*', '_R_.*.-*.>'], senders: 'leafNodes', takesDeliveries: true },

  // MQTT.
  { patterns: ['$MQTT.JSA.>'], senders: 'leafNodes', losesMark: true },
  { patterns: ['$MQTT.recall.>', '$MQTT.JSA.*.RD'], senders: 'sessionSharers' },
  { patterns: ['$MQTT.sess.>', '$MQTT.qos2.in.>', '$MQTT.out.>'], senders: 'sessionSharers' },
  {
    patterns: ['$MQTT.sub.>', '$MQTT.deliver.pubrel.>'],
    senders: 'sessionSharers',
    takesDeliveries: true,
  },
  {
    patterns: [
      '$JS.ACK.$MQTT_*.<session>.>',
      '$JS.ACK.$MQTT_*.$MQTT_*.>',
      '$JS.ACK.*.*.$MQTT_*.<session>.>',
      '$JS.ACK.*.*.$MQTT_*.$MQTT_*.>',
    ],
    senders: 'sessionSharers',
  },
  { patterns: ['$SYS.broker.>'], senders: 'nobody' },

  // What is there for clients.
  { patterns: ['$SYS.broker.connection.*.state'], senders: 'clients' },
  { patterns: ['$MQTT.msgs.>', '$MQTT.rmsgs.>'], senders: 'clients', takesDeliveries: true },
  { patterns: ['$JS.API.>', '$JS.*.API.>'], senders: 'clients', takesRequests: true },
  { patterns: ['$JS.ACK.>', '$JS.FC.>', '$JS.SNAPSHOT.>'], senders: 'clients' },
  { patterns: ['$JS.EVENT.ADVISORY.STREAM.>'], senders: 'clients' },
  { patterns: ['_R_.>'], senders: 'clients', takesDeliveries: true },
  { patterns: ['$SYS._INBOX.>'], senders: 'clients' },

  // The system account.
  {
    patterns: ['$SYS.REQ.>', '$SYS.DEBUG.>', '$SYS.SERVER.>', '$SYS.ACCOUNT.>', '$SYS._INBOX_.>'],
    senders: 'operators',
  },
  { patterns: ['$SYS.JSC.>', '$SYS.LATENCY.>', '$SYS.MQTT.>'], senders: 'operators' },
];
