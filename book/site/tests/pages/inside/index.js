// The part of the tests that runs inside the page, as the global `inside`.
//
// A click from outside costs several round trips and repaints, which adds up over hundreds of buttons.

export { unchecked } from './actions.js';
export { clusterFaults, clusterFaultsWhilePartitioned, coveredBoxes } from './boxes.js';
export { tourLesson } from './lesson.js';
export { playForFrames, untilFramesEnd } from './playback.js';
export { smokeLesson, smokeWorkshop } from './smoke.js';
export { tourWorkshop } from './workshop.js';
