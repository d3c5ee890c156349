/**
 * What a reload does to the configured accounts. They are compared with their new specs in pieces; then those that
 * differ are changed in one step. An account whose spec is equal keeps the object that it has.
 */
import { isDeepStrictEqual } from 'node:util';
import { eachInPieces, type Pieces } from '../platform/work-turns.ts';
import type { Account } from './account.ts';
import { type AccountSpec, exportersOf } from './account-spec.ts';
import { type Accounts, accountsPerPiece } from './accounts.ts';

export class AccountsReload {
  private readonly accounts: Accounts;
  private readonly specs = new Map<string, AccountSpec>();
  private readonly changed: AccountSpec[] = [];
  /** Their exports, imports and mappings are built again. */
  private readonly rebuilt = new Set<AccountSpec>();
  /** The services that they export have changed. */
  private readonly exporters = new Set<Account>();

  constructor(accounts: Accounts) {
    this.accounts = accounts;
  }

  /** Changes no account that exists. New ones are made here already: none of them has a user yet. */
  *prepare(specs: readonly AccountSpec[], rebuildsAll: boolean): Pieces<void> {
    yield* eachInPieces(specs, accountsPerPiece, (spec) => {
      this.specs.set(spec.name, spec);
      this.compare(spec);
      if (rebuildsAll) this.rebuilt.add(spec);
    });
    // Whether imports form a cycle depends on those before them, so a chain is built in the order of the file.
    yield* eachInPieces(this.rebuilt, accountsPerPiece, (spec) => {
      for (const name of exportersOf(spec)) {
        const exporter = this.specs.get(name);
        if (exporter !== undefined && exportersOf(exporter).length > 0) this.rebuilt.add(exporter);
      }
    });
  }

  private compare(spec: AccountSpec): void {
    const { accounts } = this;
    if (accounts.get(spec.name) === undefined && exportersOf(spec).length === 0) {
      accounts.configure([spec]);
      return;
    }
    const account = accounts.ensure(spec.name);
    const old = account.spec;
    if (isDeepStrictEqual(old, spec)) return;
    this.changed.push(spec);
    if (old === undefined || !isDeepStrictEqual(builtParts(old), builtParts(spec)))
      this.rebuilt.add(spec);
    if (!isDeepStrictEqual(old?.serviceExports ?? [], spec.serviceExports))
      this.exporters.add(account);
  }

  /** The one step. Returns what is wrong with imports, as `Accounts.configure` does. */
  apply(): string[] {
    const { accounts, rebuilt } = this;
    accounts.retain(this.specs);
    for (const spec of this.changed) accounts.useSettings(accounts.ensure(spec.name), spec);
    return accounts.configure([...this.specs.values()].filter((spec) => rebuilt.has(spec)));
  }

  /** Afterwards. The check of the configuration has found that every import is still allowed. */
  finish(): Pieces<void> {
    return this.accounts.followExports(this.exporters);
  }
}

/** An account with JetStream may have to import its API from other servers. */
function builtParts(spec: AccountSpec): unknown[] {
  const { streamExports, serviceExports, streamImports, serviceImports, mappings } = spec;
  return [
    streamExports,
    serviceExports,
    streamImports,
    serviceImports,
    mappings,
    spec.jetstream === undefined,
  ];
}
