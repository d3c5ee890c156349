/** Every API request that is answered, one line each. Pull requests, resets and direct gets go to their consumer or stream itself. */

import { accountInfoApi } from './account-info.ts';
import type { ApiHandler } from './api-handler.ts';
import { clusteredOnlyApis } from './clustered-only.ts';
import { consumerCreate } from './consumer-create.ts';
import { consumerDelete } from './consumer-delete.ts';
import { consumerInfoApi } from './consumer-info.ts';
import { consumerList } from './consumer-list.ts';
import { consumerNames } from './consumer-names.ts';
import { consumerPause } from './consumer-pause.ts';
import { consumerUnpin } from './consumer-unpin.ts';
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
  consumerCreate,
  consumerNames,
  consumerList,
  consumerInfoApi,
  consumerDelete,
  consumerPause,
  consumerUnpin,
  ...clusteredOnlyApis,
];
