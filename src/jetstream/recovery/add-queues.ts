/**
 * Creates the saved consumers of MQTT sessions in a stream that is in use. Only servers make consumers that deliver to devices: for the
 * archive of a restore, and for this request, which has the same subject and so needs the same permission. It changes no consumer
 * that exists, and makes none that delivers anywhere else.
 */
import { type Json, textOf } from '../../base/foreign-json.ts';
import { isAssetName } from '../config/asset-names.ts';
import { ApiRequests } from '../declared/api-requests.ts';
import type { JsAccount } from '../local/js-account.ts';
import { queuesPerRequestMax } from './recovery-protocol.ts';

const responseMs = 10_000;
const toDevices = /^\$MQTT\.(?:sub|deliver\.pubrel)\.\w{1,64}$/;
/** JSConsumerAlreadyExists: its device has come first. */
const alreadyExists = 10148;

export async function addQueues(
  account: JsAccount,
  stream: string,
  configs: readonly Json[],
): Promise<void> {
  const isQueue = ({ durable_name, deliver_subject }: Json): boolean =>
    isAssetName(textOf(durable_name)) && toDevices.test(textOf(deliver_subject));
  if (
    !stream.startsWith('$MQTT_') ||
    configs.length > queuesPerRequestMax ||
    !configs.every(isQueue)
  )
    throw new Error(`this request takes up to ${queuesPerRequestMax} consumers of MQTT sessions`);
  const requests = new ApiRequests(responseMs);
  const create = async (config: Json): Promise<void> => {
    const name = textOf(config.durable_name);
    const request = { stream_name: stream, action: 'create', config };
    const outcome = await requests.ask(account, `CONSUMER.CREATE.${stream}.${name}`, request);
    if (outcome.error !== undefined && outcome.errCode !== alreadyExists)
      throw new Error(`consumer ${name} was not created: ${outcome.error}`);
  };
  await Promise.all(configs.map(create)).finally(() => requests.close());
}
