/** The API requests about consumers. Pull requests and resets go to the consumers themselves. */
import type { ApiHandler } from './api-handler.ts';
import { clusteredOnlyApis } from './clustered-only.ts';
import { consumerCreate } from './consumer-create.ts';
import { consumerDelete } from './consumer-delete.ts';
import { consumerInfoApi } from './consumer-info.ts';
import { consumerList } from './consumer-list.ts';
import { consumerNames } from './consumer-names.ts';
import { consumerPause } from './consumer-pause.ts';
import { consumerUnpin } from './consumer-unpin.ts';

export const consumerApis: readonly ApiHandler[] = [
  consumerCreate,
  consumerNames,
  consumerList,
  consumerInfoApi,
  consumerDelete,
  consumerPause,
  consumerUnpin,
  ...clusteredOnlyApis,
];
