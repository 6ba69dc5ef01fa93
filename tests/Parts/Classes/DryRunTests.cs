using RaftKv.Classes;
using RaftKv.Classes.Json;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>The check of a snapshot drops items early, and still has the verdict of a real load.</summary>
public sealed class DryRunTests
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Keys_are_compared_with_all_their_items(bool areEqual, bool isShared)
    {
        var code = ReplicatedClass.ForServer(typeof(Routes));
        var instance = code.Create();
        var routes = (Routes)instance.Value;
        List<int> stops = [1];
        routes.Lengths.Add(new Route([1, 2]), 5);
        routes.Lengths.Add(new Route(stops), 6);
        stops.Add(areEqual ? 2 : 3);
        routes.Favourite = isShared ? stops : null;
        var snapshot = instance.TakeSnapshot();

        var failure = Record.Exception(() => code.Check(snapshot, code.Newest));
        var run = GraphReader.TryDryRun(snapshot.Bytes, code.Type, code.Rules.State.Format!);

        Assert.Equal(areEqual ? typeof(InvalidDataException) : null, failure?.GetType());
        Assert.Equal(!areEqual && !isShared, run is not null);
    }

    private sealed record Route(List<int> Stops)
    {
        public bool Equals(Route? other) => other is not null && Stops.SequenceEqual(other.Stops);

        public override int GetHashCode() => Stops.Count;
    }

    [ClassVersion(1)]
    private sealed class Routes
    {
        public List<int>? Favourite { get; set; }

        public Dictionary<Route, int> Lengths { get; } = [];
    }
}
