namespace RaftKv.Rigs;

/// <summary>Names the tests that start processes or set environment variables. They run one at a time.</summary>
internal static class RealProcesses;
