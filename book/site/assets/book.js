// The entry point of lessons and the index.

import { openPage } from './clusters.js';
import { Lesson } from './lesson.js';

openPage((about, clusters, challenge) => new Lesson(about, clusters, challenge).ask(true));
