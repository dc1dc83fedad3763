// The entry point of the "write your own" pages.

import { openPage } from '../clusters.js';
import { Workshop } from './workshop.js';

openPage((about, clusters, challenge) => new Workshop(about, clusters, challenge).run());
