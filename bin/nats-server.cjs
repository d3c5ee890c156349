#!/usr/bin/env node
'use strict';
require('./node-version.cjs')(true);
require('./launch.cjs');
