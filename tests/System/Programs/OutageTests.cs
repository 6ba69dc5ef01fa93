using System.Data.Common;
using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>Which errors of a database may end a program's start without failing the seed.</summary>
public sealed class OutageTests
{
    [Theory]
    [InlineData("42P04", true, true)]
    [InlineData("42P04", false, false)]
    [InlineData("42701", true, false)]
    public void A_lost_connection_explains_a_duplicate_database_but_no_duplicate_column(
        string state, bool hasMissedDatabase, bool isExplained) =>
        Assert.Equal(isExplained, Outages.ExplainEnd(new StateException(state), hasMissedDatabase));

    private sealed class StateException(string state) : DbException
    {
        public override string SqlState => state;
    }
}
