export interface Row {
  name: string;
  group: string;
  title: string;
  load: string;
  flags?: Record<string, number | boolean>;
  guess?: number;
  quick?: Record<string, number | boolean>;
  metric: string;
  unit: 'perSecond' | 'microseconds' | 'milliseconds' | 'mebibytes' | 'percent';
  lower?: boolean;
  target?: number;
  limit?: number;
  limitOverBare?: number;
  rounds?: number;
  smoke?: boolean;
  jetstream?: boolean;
  goals?: Goal[];
}
/** An arm reaches at least so many times what another does. */
export interface Goal {
  arm: string;
  over: string;
  least: number;
}
export const rows: Row[];
export function selectRows(names: readonly string[], all?: boolean): Row[];
