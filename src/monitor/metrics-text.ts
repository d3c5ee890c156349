/** The Prometheus text format, version 0.0.4. */
import { type MetricName, metricRows } from './metric-rows.ts';

export type Labels = readonly (readonly [name: string, value: string])[];

/** Samples per piece. */
const samplesPerPiece = 2048;

/** Gathers samples by metric, in order of first sight, and prints them. */
export class MetricsText {
  private readonly families = new Map<string, { name: string; head: string; samples: string[] }>();
  /** Most things have several samples with the same labels. */
  private readonly labelTexts = new WeakMap<Labels, string>();

  private readonly prefix: string;

  /** `prefix`: instead of the exporter's two; empty: they stay. */
  constructor(prefix = '') {
    this.prefix = prefix;
  }

  add(name: MetricName, value: number | bigint, labels: Labels): void {
    this.addField(name, value, labels);
  }

  /** A field of a monitoring document, under the exporter's name. It needs no row in the table, and is a gauge then. */
  addField(plain: string, value: number | bigint, labels: Labels): void {
    let family = this.families.get(plain);
    if (family === undefined) {
      const { type = 'gauge', help = plain.replace(/^gnatsd_[a-z]+_/, '') } =
        metricRows.get(plain) ?? {};
      const name =
        this.prefix === '' ? plain : plain.replace(/^(gnatsd|jetstream)(?=_)/, this.prefix);
      family = {
        name,
        head: `# HELP ${name} ${escapeHelp(help)}\n# TYPE ${name} ${type}\n`,
        samples: [],
      };
      this.families.set(plain, family);
    }
    family.samples.push(`${family.name}{${this.labelText(labels)}} ${numberText(value)}\n`);
  }

  private labelText(labels: Labels): string {
    let text = this.labelTexts.get(labels);
    if (text === undefined) {
      text = labels.map(([label, value]) => `${label}="${escapeLabel(value)}"`).join(',');
      this.labelTexts.set(labels, text);
    }
    return text;
  }

  *pieces(): Generator<string> {
    let text = '';
    let count = 0;
    for (const { head, samples } of this.families.values()) {
      text += head;
      for (let at = 0; at < samples.length; at += samplesPerPiece) {
        text += samples.slice(at, at + samplesPerPiece).join('');
        count += Math.min(samplesPerPiece, samples.length - at);
        if (count < samplesPerPiece) continue;
        yield text;
        text = '';
        count = 0;
      }
    }
    yield text;
  }
}

function numberText(value: number | bigint): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  return String(value);
}

function escapeHelp(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}

function escapeLabel(text: string): string {
  return escapeHelp(text).replaceAll('"', '\\"');
}
