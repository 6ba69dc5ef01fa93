using RaftKv.Consensus;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Parts.Server;

/// <summary>While a disk hangs, the other servers repeat their requests. The replies must not pile up.</summary>
public sealed class ReplicaOutboxTests
{
    private static readonly NodeId _self = new(1);
    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(3);

    [Fact]
    public void Only_the_last_of_repeated_messages_waits_for_the_disk()
    {
        var repeated = Enumerable.Range(1, 1000).SelectMany(round => new[]
        {
            Acknowledgement(number: round, index: 7),
            new Message(_self, _leader, _term, round, new ReadIndex(ByLease: false)),
            Vote(_leader),
        }).ToArray();

        Assert.Equal(repeated[^3..], SentAfterFlush(repeated));
    }

    [Fact]
    public void Messages_that_say_something_else_all_wait()
    {
        var rejection = new AppendReply(Accepted: false, new LogIndex(8), _term);
        Message[] different =
        [
            Acknowledgement(number: 1, index: 7),
            Acknowledgement(number: 2, index: 8),
            new(_self, _leader, _term, 3, rejection),
            Vote(_leader),
            Vote(new NodeId(3)),
        ];

        Assert.Equal(different, SentAfterFlush(different));
    }

    private static Message Acknowledgement(long number, long index) =>
        new(_self, _leader, _term, number, new AppendReply(Accepted: true, new LogIndex(index), Term.Zero, number));

    private static Message Vote(NodeId candidate) => new(_self, candidate, _term, 1, new VoteReply(Granted: true));

    private static List<Message> SentAfterFlush(Message[] messages)
    {
        var sent = new List<Message>();
        var outbox = new ReplicaOutbox((in Message message) => sent.Add(message), observer: null);
        foreach (var message in messages)
            outbox.SendOrHold(new OutboundMessage(message, After: 1));
        Assert.Empty(sent);

        outbox.DurableToken = 1;
        outbox.ReleaseHeldMessages();
        return sent;
    }
}
