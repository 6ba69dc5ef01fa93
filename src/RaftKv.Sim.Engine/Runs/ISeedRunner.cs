namespace RaftKv.Sim;

/// <summary>Runs seeds, one after another.</summary>
internal interface ISeedRunner : IDisposable
{
    /// <summary>Runs one seed.</summary>
    SeedResult Run(ulong seed);
}
