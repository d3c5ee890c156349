/** The copy of an offloaded stream can outlast its objects, for example on a server that was down when the stream was deleted. */
import { errorText } from '../../base/error-text.ts';
import { type Json, objectOf, textOf } from '../../base/foreign-json.ts';
import { offloadIdKey } from '../../jetstream/config/offload-keys.ts';
import { askServer, labelOf, type NamedStream, serversOf } from '../client/named-stream.ts';

/** Throws unless the bucket has every message of which the stream has only a stub. */
export async function checkObjects(named: NamedStream, info: Json): Promise<void> {
  if (objectOf(objectOf(info.config).metadata)[offloadIdKey] === undefined) return;
  const back = `the stream ${labelOf(named)} is back`;
  const servers = await serversOf(named);
  const { name } = servers.find((one) => one.name === objectOf(info.cluster).leader) ?? servers[0]!;
  const { missing } = await askServer(named, { action: 'check_objects', server: name }).catch(
    (error: unknown) => {
      throw new Error(
        `${back}, but its offloaded messages could not be checked: ${errorText(error)}\nRepeat the command when that is fixed.`,
      );
    },
  );
  if (missing !== undefined)
    throw new Error(
      `${back}, but not all of its offloaded messages: ${textOf(missing)}\nIts consumers wait at that message. Put the objects back from earlier versions, or run "tnatsd doctor", which shows how to accept the loss.`,
    );
}
