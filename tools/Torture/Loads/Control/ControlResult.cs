namespace RaftKv.Torture.Loads;

/// <summary>The outcome of a load on real etcd.</summary>
/// <param name="Program">The version of etcd, and the load that it got.</param>
/// <param name="Harms">The bystanders that were harmed, and how.</param>
/// <param name="PeakBytes">The most memory of the member under load.</param>
/// <param name="ExceedsContainer">Whether that is more than the container has.</param>
internal sealed record ControlResult(
    string Program, IReadOnlyDictionary<string, string> Harms, long PeakBytes, bool ExceedsContainer)
{
    /// <summary>The result of a control that could not run. It excuses nothing.</summary>
    public static ControlResult None { get; } = new("", new Dictionary<string, string>(), 0, ExceedsContainer: false);

    /// <returns>The measurement that excuses harm to a bystander; <see langword="null"/> if there is none.</returns>
    public string? ExcuseFor(string bystander) =>
        ExceedsContainer ? $"{Program}: stopped at {PeakBytes >> 20} MiB, which is more than the container has"
        : Harms.TryGetValue(bystander, out var harm) ? $"{Program}: {harm}, at {PeakBytes >> 20} MiB"
        : null;
}
