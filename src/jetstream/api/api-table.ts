/** Every API request that is answered, one line each. */

import { accountInfoApi } from './account-info.ts';
import type { ApiHandler } from './api-handler.ts';
import { consumerApis } from './consumer-apis.ts';
import { msgDelete } from './msg-delete.ts';
import { msgGet } from './msg-get.ts';
import { streamCreate } from './stream-create.ts';
import { streamDelete } from './stream-delete.ts';
import { streamInfoApi } from './stream-info.ts';
import { streamList } from './stream-list.ts';
import { streamNames } from './stream-names.ts';
import { streamPurge } from './stream-purge.ts';

import { streamRestore } from './stream-restore.ts';
import { streamSnapshot } from './stream-snapshot.ts';
import { streamUpdate } from './stream-update.ts';

export const apiHandlers: readonly ApiHandler[] = [
  accountInfoApi,
  streamCreate,
  streamUpdate,
  streamNames,
  streamList,
  streamInfoApi,
  streamDelete,
  streamPurge,
  msgGet,
  msgDelete,
  streamSnapshot,
  streamRestore,
  ...consumerApis,
];
