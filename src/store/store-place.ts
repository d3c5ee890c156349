/**
 * Tells a store that has been restarted from one that has been copied. A copy must not go on with the history of an offloaded stream
 * (lineage.ts), because it would delete objects that its original needs. So any evidence of a copy counts, and doubt counts too.
 */
import { objectOf, textOf } from '../base/foreign-json.ts';
import type { FolderIdentity } from '../platform/files/folder-identity.ts';

export interface StorePlace {
  /** The host and the directory, as `host:directory`. Empty if that is unknown. */
  readonly place: string;
  /** Version 0.9.0 has not noted it. */
  readonly folder?: FolderIdentity | undefined;
}

const directoryOf = ({ place }: StorePlace): string => place.slice(place.indexOf(':') + 1);

/** Says why the store at `now` may be a copy of the one that was used at `before`. Undefined: it is that store. */
export function whyCopy(before: StorePlace, now: StorePlace): string | undefined {
  if (before.place === '') return undefined;
  const isKnown = (name: keyof FolderIdentity): boolean =>
    Boolean(before.folder?.[name] && now.folder?.[name]);
  const differs = (name: keyof FolderIdentity): boolean =>
    isKnown(name) && before.folder?.[name] !== now.folder?.[name];
  const from = `its store comes from ${before.place}`;
  if (differs('namespace')) return `${from} in the namespace ${before.folder?.namespace}`;
  if (differs('disk')) return `${from} on another disk`;
  if (differs('volume')) return `${from} in the volume ${before.folder?.volume}`;
  if (isKnown('machine') && !sharesAddress(before.folder!, now.folder!))
    return `${from} on another machine`;
  // Some network file systems give new inode numbers at each mount.
  const files = isKnown('born') ? 'born' : 'inode';
  if (differs(files)) return `${from}, whose files were copied`;
  if (before.place === now.place) return undefined;
  // A new container on the same volume has another host name. So has the clone of a virtual machine, whose disk may look the same.
  const isSameFolder =
    isKnown(files) &&
    isKnown('mount') &&
    !differs('mount') &&
    directoryOf(before) === directoryOf(now);
  return isSameFolder ? undefined : from;
}

/** A machine stays the same when it gains or loses a network card. */
function sharesAddress(one: FolderIdentity, other: FolderIdentity): boolean {
  return one.machine.split(' ').some((address) => other.machine.split(' ').includes(address));
}

export function decodeFolder(value: unknown): FolderIdentity | undefined {
  if (value === undefined) return undefined;
  const { born, inode, disk, volume, machine, namespace, mount } = objectOf(value);
  return {
    born: textOf(born),
    inode: textOf(inode),
    disk: textOf(disk),
    volume: textOf(volume),
    machine: textOf(machine),
    namespace: textOf(namespace),
    mount: textOf(mount),
  };
}
