/**
 * Hot: reads the usual request for a consumer without Go's decoder, which takes five times as long. Every watch sends one. Guarded by the
 * bench row "watch one key, and stop"; test/rights/shortcuts.test.ts compares it with the decoder.
 *
 * A flat body has only keys in lower case, one `config`, and no escapes, `null`, lists or other objects. For such a text, JSON.parse and
 * Go find the same strings, unless Go finds a wrong type. JetStream then refuses the request itself.
 */
import type { Json } from '../base/foreign-json.ts';

const member = String.raw`"(?!config")[a-z_]+":(?:"[ !#-[\]-~]*"|-?(?:0|[1-9]\d*)|true|false)`;
const flatBody = new RegExp(
  String.raw`^\{(?:${member},)*"config":\{${member}(?:,${member})*\}(?:,${member})*\}$`,
);
const bytesMax = 2048;

/** The members of the configuration that tell which consumer it is, what it reads, and where it goes. Undefined if the body is not flat. */
export function flatConfigIn(payload: Buffer): Json | undefined {
  if (payload.length > bytesMax) return undefined;
  const text = payload.latin1Slice();
  if (!flatBody.test(text)) return undefined;
  const { config } = JSON.parse(text) as { config: Json };
  const { name, durable_name, filter_subject, deliver_subject } = config;
  return { name, durable_name, filter_subject, deliver_subject };
}
