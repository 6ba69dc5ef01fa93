using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Client;

public sealed class QueuePositionsTests
{
    [Fact]
    public void One_pass_gives_each_caller_the_place_that_its_own_search_would()
    {
        var random = new Random(1);
        for (var round = 0; round < 200; round++)
        {
            var joined = Enumerable.Range(0, 12)
                .Select(i => new KvItem($"q/{i}", default) { CreateRevision = random.Next(1, 20) })
                .ToList();
            var line = joined.FindAll(_ => random.Next(3) > 0);
            var tickets = random.GetItems([.. joined], 6)
                .Select(item => new LockQueueKeys.Ticket(item.Key, item.CreateRevision))
                .Append(default)
                .ToList();

            var places = new QueuePositions(tickets);
            line.ForEach(item => places.Add(item));
            places.Complete(revision: 20);

            foreach (var ticket in tickets)
            {
                var place = places.Of(ticket);
                var earlier = line.Where(item => item.CreateRevision < ticket.Token);
                Assert.Equal(earlier.Max(item => (long?)item.CreateRevision), place.Before?.CreateRevision);
                Assert.Equal(line.Min(item => (long?)item.CreateRevision), place.First?.CreateRevision);
                Assert.Equal(line.Exists(item => item.Key == ticket.Own), place.IsQueued);
            }
        }
    }
}
