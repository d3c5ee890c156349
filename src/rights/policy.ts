/** What the permissions of one user mean for stored data. It never changes, and the user's connections share it. */
import { type PermissionSet, parseSubjectQueue } from '../auth/permissions.ts';
import { type Right, rightText } from '../auth/rights.ts';
import { perOwner } from '../base/per-owner.ts';
import { deadLetterRoot } from '../jetstream/config/feature-keys.ts';
import { directGetPrefix, factsPrefix } from './questions.ts';
import { type Ruled, SubjectSet, setWithoutRules } from './subject-set.ts';

/** What a user's rights say about one stream. Texts are rules, and undefined where there is none. */
export interface Scope {
  /** Any right that names the stream or one of its consumers. */
  readonly sees: string | undefined;
  readonly manages: string | undefined;
  readonly reads: SubjectSet;
  readonly writes: SubjectSet;
  /** Keys and objects that the user may remove. */
  readonly purges: SubjectSet;
  works(consumer: string): string | undefined;
}

/** The server denies these to the users of an auth callout's account. They are no rules of the operator. */
const ofCallouts: ReadonlySet<string> = new Set(['$SYS.REQ.USER.AUTH', '$SYS._INBOX.>']);
/** Subjects of protocols, whose messages become neither dead letters nor MQTT messages. */
const ofProtocols = /^(?:_INBOX|\$(?:SYS|JS|JSC|NRG|MQTT)\.)/;
export const isData = ({ subject }: Ruled): boolean => !ofProtocols.test(subject);
/** MQTT stores a message under its subject with one of these in front. */
export const mqttPrefixes = ['$MQTT.msgs.', '$MQTT.rmsgs.'];
/** These hold other messages, without showing their subjects in a way that a filter could tell. */
const containers = [
  `${deadLetterRoot}*.*.${deadLetterRoot}>`,
  `${deadLetterRoot}*.*.$MQTT.>`,
  '$MQTT.sess.>',
  '$MQTT.qos2.>',
  '$JS.SNAPSHOT.RESTORE.>',
];
/** Responses to the server's own requests, and the replication of streams. */
const ofServers = [`${factsPrefix}>`, `${directGetPrefix}*.*`, '$NRG.>'];
const scopesMax = 256;

export class Policy {
  readonly permissions: PermissionSet;
  readonly hasRights: boolean;
  /** The user's denials for subscribing. One that names a queue group does not count. */
  readonly denied: SubjectSet;
  /** The same, and all subjects under which their messages can travel or be stored. */
  readonly hidden: SubjectSet;
  /** The part of `hidden` whose rules concern more than the subjects of protocols. */
  readonly hiddenData: SubjectSet;
  /** The user's denials for publishing. */
  readonly barred: SubjectSet;
  /** One of them that concerns more than the subjects of protocols. */
  readonly barredData: Ruled | undefined;
  /** What a user with rights may publish to, apart from JetStream's own subjects. */
  readonly publishable: SubjectSet;
  /** The denials that keep the user from reading stored messages, and those that keep it from removing them. */
  readonly unreadable: readonly Ruled[];
  readonly unremovable: readonly Ruled[];
  /** The inboxes that the user's list of subscriptions names. A user with neither a list nor rights has all. */
  readonly inboxes: SubjectSet;
  private readonly scopes = new Map<string, Scope>();

  /** A leaf node is a server. It may keep its MQTT sessions here, and gets responses on the subjects of servers. */
  constructor(permissions: PermissionSet, isLeafNode = false) {
    const { publish, subscribe } = permissions.source;
    this.permissions = permissions;
    this.hasRights = permissions.rights !== undefined;
    this.denied = new SubjectSet(denialsOf('subscribe', subscribe?.deny));
    this.hidden = new SubjectSet(hiddenBy(this.denied.entries, isLeafNode));
    const data = this.denied.entries.filter(isData);
    this.hiddenData = new SubjectSet(hiddenBy(data, isLeafNode));
    this.barred = new SubjectSet(denialsOf('publish', publish?.deny));
    this.barredData = this.barred.entries.find(isData);
    this.unreadable = isLeafNode ? data : this.denied.entries;
    const unwritable = this.barred.entries.filter((one) => !isLeafNode || isData(one));
    this.unremovable = [...this.unreadable, ...unwritable];
    const allowed = (permissions.rights?.publishable ?? []).map(parseSubjectQueue);
    this.publishable = setWithoutRules(allowed.map(({ subject }) => subject));
    const unlisted = this.hasRights ? [] : ['_INBOX.>'];
    const named = (subscribe?.allow?.length ? subscribe.allow : unlisted).map(parseSubjectQueue);
    const inboxes = named.filter(({ subject, queue }) => !queue && subject.startsWith('_INBOX'));
    this.inboxes = setWithoutRules(inboxes.map(({ subject }) => subject));
  }

  /** There are subjects under which the user must not get a message stored. */
  get limitsWrites(): boolean {
    return this.hasRights || this.barredData !== undefined;
  }

  /** For a user with rights. */
  scopeOf(stream: string): Scope {
    if (this.scopes.size > scopesMax) this.scopes.clear();
    return this.scopes.getOrInsertComputed(stream, () => buildScope(this.permissions, stream));
  }
}

export const policyOf = perOwner((permissions: PermissionSet) => new Policy(permissions));

export const subjectsOfServers = setWithoutRules(ofServers);

function denialsOf(list: string, entries: readonly string[] = []): Ruled[] {
  return entries
    .map(parseSubjectQueue)
    .filter(
      ({ subject, queue }) => !ofCallouts.has(subject) && (queue === '' || list === 'publish'),
    )
    .map(({ subject }) => ({ subject, rule: `${list}: { deny: "${subject}" }` }));
}

function hiddenBy(denied: readonly Ruled[], isLeafNode: boolean): Ruled[] {
  const data = denied.filter(isData);
  const under = (subjects: readonly string[], cause: Ruled | undefined): Ruled[] =>
    cause === undefined ? [] : subjects.map((subject) => ({ subject, rule: cause.rule }));
  const wrapped = (prefixes: readonly string[]): Ruled[] =>
    data.flatMap((one) => prefixes.map((prefix) => ({ ...one, subject: prefix + one.subject })));
  const letters = wrapped([`${deadLetterRoot}*.*.`]);
  if (isLeafNode) return [...data, ...letters];
  return [
    ...denied,
    ...letters,
    ...wrapped(mqttPrefixes),
    ...under(containers, data[0]),
    ...under(ofServers, denied[0]),
  ];
}

const streamPrefixes = { streams: '', consumers: '', buckets: 'KV_', object_stores: 'OBJ_' };

function buildScope(permissions: PermissionSet, stream: string): Scope {
  const rights = (permissions.rights?.granted ?? []).filter(
    ({ kind, name }) => stream !== '' && matchesName(streamPrefixes[kind] + name, stream),
  );
  const ruleOf = (right: Right | undefined): string | undefined => right && rightText(right);
  const setOf = (subjectsOf: (right: Right) => string[]): SubjectSet =>
    new SubjectSet(
      rights.flatMap((right) =>
        subjectsOf(right).map((subject) => ({ subject, rule: rightText(right) })),
      ),
    );
  return {
    sees: ruleOf(rights[0]),
    manages: ruleOf(rights.find(({ verb }) => verb === 'manage')),
    reads: setOf((right) => readable(right, stream)),
    writes: setOf((right) => writable(right, stream)),
    purges: setOf((right) => (right.kind === 'streams' ? [] : writable(right, stream))),
    works: (consumer) =>
      ruleOf(rights.find((one) => one.verb === 'work' && matchesName(one.consumer, consumer))),
  };
}

/** Clients read a key or an object's record in order to change it. So in those stores, who may write may also read. */
function readable({ kind, verb, part }: Right, stream: string): string[] {
  if (verb === 'work' || (kind === 'streams' && verb === 'write')) return [];
  if (verb === 'manage' || part === '' || part === '>') return ['>'];
  return [kind === 'buckets' ? `${ownPrefixOf(stream)}${part}` : part];
}

function writable({ kind, verb, part }: Right, stream: string): string[] {
  if (verb === 'work' || verb === 'read') return [];
  if (kind === 'streams' && part !== '') return [part];
  const prefix = ownPrefixOf(stream);
  return prefix === undefined ? [] : [prefix + (part || '>')];
}

/** How the subjects of a bucket or an object store begin. Undefined for another stream. */
function ownPrefixOf(stream: string): string | undefined {
  const [, kind, name] = /^(KV|OBJ)_([\w-]+)$/.exec(stream) ?? [];
  return kind && `${kind === 'KV' ? '$KV' : '$O'}.${name}.`;
}

/** A `*` stands for any text. It does not stand for the `$` of the server's own streams, such as those of MQTT. */
function matchesName(pattern: string, name: string): boolean {
  if (pattern.startsWith('*') && name.startsWith('$')) return false;
  const pieces = pattern.split('*').map((piece) => piece.replace(/\W/g, '\\$&'));
  return new RegExp(`^${pieces.join('.*')}$`, 's').test(name);
}
