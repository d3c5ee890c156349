/**
 * An account: a subject space of its own. Owner: the worker that owns its connections. It holds
 * what the data plane asks (sublist, mappings, limits), what it exports and imports, and the
 * replies to its exported services that are still due. accounts.ts builds and changes it.
 */
import type { AccountClaims } from '../auth/jwt/account-claims.ts';
import { Links } from '../options/rows/account-links.ts';
import type { AccountLimits, SubjectMappingOptions } from '../options/types.ts';
import type { FilterTree } from '../subject/filter-tree.ts';
import type { SubjectMappings } from '../subject/mapping.ts';
import { SubjectMap } from '../subject/subject-map.ts';
import type { Sublist } from '../subject/sublist.ts';
import { wireSubject } from '../subject/tokens.ts';
import type { AccountSpec } from './account-spec.ts';
import type { ServiceExport, ServiceImport, StreamImport } from './imports.ts';
import { RemoteMembers } from './remote-members.ts';
import type { ServiceResponses } from './service-responses.ts';
import type { WaysBack } from './ways-back.ts';

/** Traffic in messages and payload bytes. */
export interface TrafficStats {
  inMsgs: number;
  inBytes: number;
  outMsgs: number;
  outBytes: number;
}

function emptyTraffic(): TrafficStats {
  return { inMsgs: 0, inBytes: 0, outMsgs: 0, outBytes: 0 };
}

export const globalAccountName = '$G';
export const systemAccountName = '$SYS';

const unlimited: AccountLimits = {
  maxConnections: -1,
  maxSubscriptions: -1,
  maxPayload: -1,
  maxLeafnodes: -1,
};

export class Account {
  readonly name: string;
  /** The name as servers write it to each other: the bytes of its UTF-8. */
  readonly wireName: string;
  readonly sublist: Sublist;
  readonly traffic = emptyTraffic();
  /** Of `traffic` what went over connections to other servers, by their kind. */
  private readonly linkTraffic: TrafficStats[] = [];
  /** Connections bound to the account. */
  readonly connections = new Set<object>();
  /** Parts of the server that get to hear what the account imports, as its clients do. */
  readonly insiders = new Set<object>();
  /** Those at other servers. */
  readonly remote = new RemoteMembers();
  /** Undefined when the account has none, so that publishing pays one test. */
  mappings: SubjectMappings | undefined;
  /** What `mappings` was built from. */
  mappingOptions: readonly SubjectMappingOptions[] = [];
  /** Told when `mappings` have changed. */
  readonly mappingWatchers = new Set<() => void>();
  limits: AccountLimits = unlimited;
  /** How long its connections have waited for rate limits, in sum. */
  rateLimitedMs = 0;
  /** What it was last built from; undefined for accounts that nobody configured. */
  spec: AccountSpec | undefined;
  /** Who may import what from it, and what it imports: for judging new imports. */
  links: Links;
  streamImports: StreamImport[] = [];
  /** Of the local subjects of `streamImports`; made by the first subscription that needs it. */
  streamImportTree: FilterTree | undefined;
  serviceImports: ServiceImport[] = [];
  serviceExports = new SubjectMap<ServiceExport>();
  /** Replies due to requests that came through imports of others. */
  readonly responses: ServiceResponses;
  /** Where the server's own answers to requests of other clusters go; null when there were none. */
  waysBack: WaysBack | null = null;
  /** Of a JWT, in operator mode. */
  claims: AccountClaims | undefined;
  /** Some of its imports could not be made: exporters are missing or refuse. */
  incomplete = false;
  /** An account of a JWT that has expired, or is not valid any more. */
  expired = false;
  slowConsumers = 0;
  readonly createdMs: number;
  updatedMs: number;
  totalConnections = 0;

  constructor(name: string, sublist: Sublist, responses: ServiceResponses, createdMs: number) {
    this.name = name;
    this.wireName = wireSubject(name);
    this.sublist = sublist;
    this.responses = responses;
    responses.account = this;
    this.links = new Links(name);
    this.createdMs = createdMs;
    this.updatedMs = createdMs;
  }

  trafficOver(kind: number): TrafficStats {
    return (this.linkTraffic[kind] ??= emptyTraffic());
  }

  add(connection: object): void {
    if (this.connections.has(connection)) return;
    this.connections.add(connection);
    this.totalConnections++;
  }

  remove(connection: object): void {
    this.connections.delete(connection);
  }

  /** No further connection may be bound. */
  get full(): boolean {
    const { maxConnections } = this.limits;
    return maxConnections >= 0 && this.connections.size + this.remote.clients >= maxConnections;
  }
}
