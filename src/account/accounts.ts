/**
 * The accounts of a server: made, looked up, and built from configuration or claims. Building is
 * idempotent: `configure` takes a complete new set of specs and changes what differs on accounts
 * that live on, with their connections and subscriptions. Exports come first, then imports one by
 * one, each judged against those before it; one that is not allowed is reported and left out.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  type ExportRule,
  linkService,
  linkStream,
  prefixed,
} from '../options/rows/account-links.ts';
import type { SubjectMappingOptions } from '../options/types.ts';
import type { Clock, Random, Timers } from '../platform/clock.ts';
import { atOnce, eachInPieces, type Pieces } from '../platform/work-turns.ts';
import { SubjectMappings } from '../subject/mapping.ts';
import { SubjectMap } from '../subject/subject-map.ts';
import { Sublist } from '../subject/sublist.ts';
import { roles, Subscription } from '../subject/subscription.ts';
import { wireSubject } from '../subject/tokens.ts';
import { Account, globalAccountName } from './account.ts';
import type {
  AccountSpec,
  ServiceImportSpec,
  StreamExportSpec,
  StreamImportSpec,
} from './account-spec.ts';
import { type ServiceExport, ServiceImport, StreamImport } from './imports.ts';
import {
  type ServiceResponse,
  ServiceResponses,
  type UnansweredReason,
} from './service-responses.ts';
import { renewShadows } from './shadow-subscriptions.ts';
import {
  jetstreamExport,
  remoteJetStream,
  systemExports,
  systemImports,
} from './system-services.ts';

export const defaultThresholdMs = 120_000;

export const accountsPerPiece = 128;

export interface AccountsParts {
  readonly random: Random;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly sublistCache: boolean;
}

/** Who has to know which accounts there are. */
export interface AccountObserver {
  /** With every account that exists, and when one is made. */
  onAccount?(account: Account): void;
  /** A reload has taken it away; one of the same name may come later. */
  onRemoved?(account: Account): void;
}

export class Accounts {
  private readonly parts: AccountsParts;
  private readonly byName = new Map<string, Account>();
  private readonly configured = new WeakMap<Account, AccountSpec['mappings']>();
  /** Exports to every account what one may ask of the server. */
  private systemAccount: Account | undefined;
  /** Told when a measured request stays unanswered; wired by the composition root. */
  onUnanswered: (response: ServiceResponse, reason: UnansweredReason) => void = () => {};
  /** Mappings that nobody configured, such as those of a JetStream domain; wired by the composition root. */
  ownMappings: (account: Account) => readonly SubjectMappingOptions[] = () => [];
  /** The account has JetStream, and other servers run it; wired by the composition root. */
  usesRemoteJetStream: (account: Account) => boolean = () => false;
  /** This server or others may have JetStream; wired by the composition root. */
  exportsJetStream = false;
  /** Finds accounts that are not here yet (operator mode); wired by the composition root. */
  fetch: ((name: string) => Promise<Account | undefined>) | undefined;
  /** Whether `fetch` may have failed only because too many accounts were asked for. */
  isFetchCrowded: () => boolean = () => false;

  private readonly observers: AccountObserver[] = [];

  constructor(parts: AccountsParts) {
    this.parts = parts;
  }

  observe(observer: AccountObserver): void {
    this.observers.push(observer);
    for (const account of this.byName.values()) observer.onAccount?.(account);
  }

  get(name: string): Account | undefined {
    return this.byName.get(name === '' ? globalAccountName : name);
  }

  all(): Iterable<Account> {
    return this.byName.values();
  }

  get size(): number {
    return this.byName.size;
  }

  /** The account, asked of the resolver when there is one and it is not known. */
  lookup(name: string): Account | undefined | Promise<Account | undefined> {
    const known = this.get(name);
    if (this.fetch === undefined) return known;
    // Without claims it only stands for one that is still to come.
    const usable = known !== undefined && known.claims !== undefined && !known.expired;
    return usable ? known : this.fetch(name);
  }

  /** The account of that name, made when it is new. */
  ensure(name: string): Account {
    const known = this.byName.get(name);
    if (known !== undefined) return known;
    const { random, clock, timers, sublistCache } = this.parts;
    const sublist = new Sublist(random.below(0xffffffff), sublistCache);
    const onUnanswered = (response: ServiceResponse, reason: UnansweredReason): void =>
      this.onUnanswered(response, reason);
    const responses = new ServiceResponses(sublist, { random, clock, timers, onUnanswered });
    const account = new Account(name, sublist, responses, clock.nowMs());
    this.byName.set(name, account);
    this.map(account, []);
    this.importSystemServices(account);
    for (const observer of this.observers) observer.onAccount?.(account);
    return account;
  }

  /** Forgets an account that nobody is bound to and nobody imports from. */
  remove(account: Account): void {
    this.clearImports(account);
    account.responses.close();
    this.byName.delete(account.name);
    for (const observer of this.observers) observer.onRemoved?.(account);
  }

  /** Ends the timers: the server stops. */
  close(): void {
    for (const account of this.byName.values()) account.responses.close();
  }

  /** Forgets configured accounts of other names. Their connections are closed by a reload. */
  retain(names: Pick<ReadonlySet<string>, 'has'>): void {
    for (const account of [...this.byName.values()]) {
      const configured = account.spec !== undefined && account.spec.jwt === undefined;
      if (!configured || names.has(account.name)) continue;
      if (account.name === globalAccountName || account === this.systemAccount) {
        this.clearImports(account);
        account.spec = undefined;
      } else this.remove(account);
    }
  }

  // ---- building ----

  /**
   * Builds these accounts anew; their subjects are ordinary text as in a file. Returns what is
   * wrong with imports, in nats-server's words; they are left out.
   */
  configure(specs: readonly AccountSpec[]): string[] {
    const accounts = specs.map((spec) => ({ account: this.ensure(spec.name), spec }));
    for (const { account, spec } of accounts) {
      const before = account.serviceExports;
      this.useSpec(account, spec);
      if (account === this.systemAccount) this.exportSystemServices(account);
      keepEqualExports(account.serviceExports, before);
    }
    const problems: string[] = [];
    for (const { account, spec } of accounts) {
      const subjects = account.streamImports.length + spec.streamImports.length;
      account.streamImports = [];
      for (const one of spec.streamImports) this.importStream(account, one, problems);
      if (subjects > 0) renewShadows(account);
    }
    for (const { account, spec } of accounts) {
      for (const one of account.serviceImports) dropService(account, one);
      account.serviceImports = [];
      for (const one of spec.serviceImports) this.importService(account, one, problems);
      this.importSystemServices(account);
    }
    return problems;
  }

  /** All of a spec that needs nothing built: not its exports, imports and mappings. */
  useSettings(account: Account, spec: AccountSpec): void {
    account.spec = spec;
    account.limits = spec.limits;
    account.updatedMs = this.parts.clock.nowMs();
  }

  /** Who imports services of these accounts gets the terms that their exports have now. */
  *followExports(exporters: ReadonlySet<Account>): Pieces<void> {
    if (exporters.size === 0) return;
    yield* eachInPieces(this.all(), accountsPerPiece, ({ serviceImports }) => {
      for (const one of serviceImports) {
        if (exporters.has(one.account)) one.export = one.account.serviceExports.covering(one.to);
      }
    });
  }

  private useSpec(account: Account, spec: AccountSpec): void {
    this.useSettings(account, spec);
    this.map(account, spec.mappings);
    const { links } = account;
    links.streams.clear();
    links.services.clear();
    links.clearImports();
    for (const one of spec.streamExports) links.streams.set(one.subject, exportRule(one));
    account.serviceExports = new SubjectMap();
    for (const one of spec.serviceExports) {
      const { subject, responseType } = one;
      const singleton = responseType === 'singleton';
      links.services.set(subject, { ...exportRule(one), singleton });
      const exported = wireSubject(subject);
      account.serviceExports.set(exported, {
        subject: exported,
        responseType,
        thresholdMs: Number(one.responseThresholdNs) / 1e6 || defaultThresholdMs,
        latency: one.latency && { ...one.latency, subject: wireSubject(one.latency.subject) },
        allowTrace: one.allowTrace,
      });
    }
  }

  /** Gives the account its subject mappings; the server's own stand behind those that are configured. */
  map(account: Account, configured: AccountSpec['mappings']): void {
    this.configured.set(account, configured);
    const known = new Set(configured.map(({ source }) => source));
    const own = this.ownMappings(account).filter(({ source }) => !known.has(source));
    account.mappingOptions = [...configured, ...own];
    account.mappings =
      account.mappingOptions.length === 0 ? undefined : new SubjectMappings(this.parts.random);
    for (const { source, destinations } of account.mappingOptions) {
      const to = destinations.map((one) => ({ ...one, subject: wireSubject(one.subject) }));
      account.mappings?.add(wireSubject(source), to);
    }
    for (const watcher of account.mappingWatchers) watcher();
  }

  /** The server's own mappings have changed. */
  mapAgain(): void {
    atOnce(this.mapAgainInPieces());
  }

  mapAgainInPieces(): Pieces<void> {
    return eachInPieces(this.all(), accountsPerPiece, (account) =>
      this.map(account, this.configured.get(account) ?? []),
    );
  }

  private importStream(account: Account, one: StreamImportSpec, problems: string[]): void {
    const exporter = this.byName.get(one.account);
    const why =
      exporter === undefined
        ? `account ${JSON.stringify(one.account)} not found`
        : linkStream(account.links, exporter.links, one, one.token);
    if (exporter === undefined || why !== undefined) {
      problems.push(`Error adding stream import ${JSON.stringify(one.subject)}: ${why}`);
      return;
    }
    const { from, to } = account.links.streamImports.at(-1)!;
    const mapped = one.prefix === '' ? one.to || from : prefixed(one.prefix, from);
    const rest = { allowTrace: one.allowTrace, random: this.parts.random };
    account.streamImports.push(
      new StreamImport(exporter, wireSubject(from), wireSubject(to), wireSubject(mapped), rest),
    );
  }

  private importService(account: Account, one: ServiceImportSpec, problems: string[]): void {
    const exporter = this.byName.get(one.account);
    const why =
      exporter === undefined
        ? `account ${JSON.stringify(one.account)} not found`
        : linkService(account.links, exporter.links, one, one.token);
    if (exporter === undefined || why !== undefined) {
      problems.push(`Error adding service import ${JSON.stringify(one.subject)}: ${why}`);
      return;
    }
    const { from, to } = account.links.serviceImports.at(-1)!;
    this.addService(account, exporter, {
      from: wireSubject(from),
      to: wireSubject(to),
      mapped: wireSubject(one.to || one.subject),
      share: one.share,
    });
  }

  private addService(
    account: Account,
    exporter: Account,
    { from, to, mapped, share }: { from: string; to: string; mapped: string; share: boolean },
  ): void {
    const rest = { share, export: exporter.serviceExports.covering(to), random: this.parts.random };
    const service = new ServiceImport(exporter, from, to, mapped, rest);
    const sub = new Subscription(account, from, '', String(account.serviceImports.length + 1));
    sub.role = roles.service;
    sub.service = service;
    account.sublist.insert(sub);
    service.sub = sub;
    account.serviceImports.push(service);
  }

  /** Ends all its imports. */
  clearImports(account: Account): void {
    for (const one of account.serviceImports) dropService(account, one);
    account.serviceImports = [];
    account.streamImports = [];
    renewShadows(account);
  }

  // ---- services of the system account ----

  /** Every account, now and later, may ask the server about itself through `account`. */
  useSystemAccount(account: Account): void {
    // The others got their imports when they were made or configured.
    const importers =
      this.systemAccount === account ? [this.ensure(globalAccountName), account] : this.all();
    this.systemAccount = account;
    this.exportSystemServices(account);
    for (const importer of importers) this.importSystemServices(importer);
  }

  private exportSystemServices(account: Account): void {
    const exports = this.exportsJetStream ? [...systemExports, jetstreamExport] : systemExports;
    for (const { subject, responseType } of exports) {
      if (account.serviceExports.covering(subject) !== undefined) continue;
      account.serviceExports.set(subject, {
        subject,
        responseType,
        thresholdMs: defaultThresholdMs,
        latency: undefined,
        allowTrace: false,
      });
    }
  }

  private importSystemServices(account: Account): void {
    const { systemAccount } = this;
    if (systemAccount === undefined) return;
    const imports = this.usesRemoteJetStream(account)
      ? [...systemImports, remoteJetStream]
      : systemImports;
    for (const { from, to, share, alsoSystem } of imports) {
      if (account === systemAccount && !alsoSystem) continue;
      const known = account.serviceImports.some(
        (one) => one.account === systemAccount && one.from === from,
      );
      if (known) continue;
      const exported = to(account.wireName);
      this.addService(account, systemAccount, { from, to: exported, mapped: from, share });
    }
  }
}

/** Who may import; an empty list of accounts is everybody. */
function exportRule({ accounts, accountTokenPosition, activated }: StreamExportSpec): ExportRule {
  const approved = accounts && accounts.length > 0 ? new Set(accounts) : undefined;
  return { approved, position: accountTokenPosition, activated };
}

/** Importers hold their export, and requests that go in circles are recognized by it. */
function keepEqualExports(
  exports: Map<string, ServiceExport>,
  before: ReadonlyMap<string, ServiceExport>,
): void {
  for (const [subject, old] of before) {
    if (isDeepStrictEqual(exports.get(subject), old)) exports.set(subject, old);
  }
}

function dropService(account: Account, service: ServiceImport): void {
  const { sub } = service;
  if (sub === undefined) return;
  sub.closed = true;
  account.sublist.remove(sub);
  service.sub = undefined;
}
