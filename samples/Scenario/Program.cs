using Samples;

// Change this to true, and the sweep passes.
return new ShopScenario(flushesFirst: false).RunCommandLine(args);
