import type { Servers } from './setups.mjs';

export interface WideRow {
  readonly setup: string;
  readonly title: string;
}
export function chooseRows(context: { generator: string }, only?: string): WideRow[];
/** `more` are flags of the load generator. */
export function runLoad(
  context: object,
  servers: Servers,
  row: WideRow,
  more?: object,
): Promise<{ messages: number }>;
