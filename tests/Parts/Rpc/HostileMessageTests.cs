using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Parts.Wire;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>
/// Small messages that try to cost much memory. Decoding any message allocates at most a small multiple of its length.
/// </summary>
public sealed class HostileMessageTests
{
    private const int Repetitions = 1_000_000;
    private const int AllocatedPerByte = 10;
    private const int AllocatedAnyway = 64 * 1024;

    /// <summary>Fields that are repeated until they fill megabytes, in each message that a node decodes.</summary>
    public static TheoryData<string, string> Floods => new()
    {
        // Field numbers and wire types: see raftkv.proto. "{…}" is a message, "*" is repeated.
        { "Request", "0A{ 0807 32{ *1200 } }" },
        { "Request", "0A{ 0807 32{ *12020801 } }" },
        { "Request", "0A{ 0807 32{ *0A030A0161 } }" },
        { "Request", "0A{ 0807 32{ *1A050801120161 } }" },
        { "Request", "0A{ 0801 *120161 }" },
        { "Request", "0A{ 0801 *1A0161 }" },
        { "Request", "*0A020801" },
        { "Request", "0A{ 0801 } *7A00" },
        { "Administration", "12{ *0A00 }" },
        { "Administration", "12{ *0A020804 }" },
        { "Administration", "*12020A00" },
        { "Administration", "1802 12{ *0A00 }" },
        { "Administration", "1B 1C 12{ *0A00 }" },
        { "Administration", "12{ 0A{ 08011004 *1A0161 } }" },
        { "Administration", "*1A00" },
        { "PeerMessage", "08021001 3A{ *2200 }" },
        { "PeerMessage", "08021001 3A{ *220408011001 }" },
        { "PeerMessage", "08021001 3A{ *2207080110021A0161 }" },
        { "PeerMessage", "08021001 *3A00" },
        { "PeerMessage", "08021001 4A{ *2A0161 }" },
        { "PeerMessage", "08021001 4A{ *3200 }" },
    };

    [Theory]
    [MemberData(nameof(Floods))]
    public void Decoding_a_message_uses_memory_proportional_to_its_length(string kind, string shape)
    {
        var body = Encode(shape);
        Decode(kind, Encode(shape.Replace("*", "", StringComparison.Ordinal)));
        var before = GC.GetAllocatedBytesForCurrentThread();
        Decode(kind, body);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.InRange(allocated, 0, AllocatedAnyway + ((long)AllocatedPerByte * body.Length));
    }

    [Fact]
    public void A_deeply_nested_message_is_refused()
    {
        byte[] body = [];
        // A transaction in a transaction, 10,000 levels deep.
        for (var level = 0; level < 10_000; level++)
            body = [0x08, 0x07, .. Message(0x32, Message(0x12, body))];
        Assert.False(CommandCodec.TryRead(Message(0x0A, body), int.MaxValue, out _, out var error));
        Assert.Contains("nested more than 16 deep", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_transaction_above_the_limit_is_refused_with_the_numbers()
    {
        var gets = Enumerable.Repeat(KvRequest.Get("k"), 129).ToArray();
        var command = new KvCommand(KvRequest.Transact(new KvTransaction([], gets, [])), new(1), new(1), new(1));
        var body = WireOperations.Request(command).AsSpan(Frame.HeaderBytes);
        Assert.False(CommandCodec.TryRead(body, 128, out _, out var error));
        Assert.Equal("the transaction has 129 compares and operations; the limit is 128", error);
        Assert.True(CommandCodec.TryRead(body, 129, out _, out _));
    }

    [Fact]
    public void Too_many_membership_changes_are_refused_with_the_numbers()
    {
        var changes = Enumerable.Range(1, 60_000).Select(id => new MemberChange(MemberChangeKind.Remove, new(id)));
        var request = new MembershipRequest([.. changes], false);
        var body = AdministrationCodec.Write(new FrameWriter(), 1, request)[Frame.HeaderBytes..];
        Assert.False(AdministrationCodec.TryRead(body, out _, out var error));
        Assert.Equal("60000 changes of members in one request are more than 128", error);
    }

    [Theory]
    [InlineData(0x3A, 100_000)] // The items of a page.
    [InlineData(0x42, 10_000)] // The results of a transaction.
    public void A_reply_with_too_many_parts_is_refused_before_it_is_parsed(byte field, int most)
    {
        // Two messages of one field, which a parser merges.
        byte[] half = Message(field, [.. Enumerable.Repeat(new byte[] { 0x0A, 0x00 }, most).SelectMany(part => part)]);
        byte[] body = [0x08, 0x01, .. half, .. half];
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.False(ReplyCodec.TryRead(body, out _, out var error));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.Equal($"a reply has {2 * most} items or results; the most is {most}", error);
    }

    private static void Decode(string kind, ReadOnlySpan<byte> body)
    {
        switch (kind)
        {
            case "Request":
                CommandCodec.TryRead(body, KvLimits.Default.MaxTransactionOperations, out _, out _);
                break;
            case "Administration":
                AdministrationCodec.TryRead(body, out _, out _);
                break;
            default:
                MessageCodec.TryRead(body, out _, out _);
                break;
        }
    }

    /// <summary>Converts hexadecimal digits to bytes. "XX{…}" is a tag with a message, and "*XX" is repeated.</summary>
    private static byte[] Encode(string shape)
    {
        var words = new Queue<string>(shape.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return Encode(words);
    }

    private static byte[] Encode(Queue<string> words)
    {
        var bytes = new MemoryStream();
        while (words.TryDequeue(out var word) && word != "}")
        {
            if (word.EndsWith('{'))
            {
                bytes.Write(Message(Convert.FromHexString(word[..^1])[0], Encode(words)));
                continue;
            }

            var piece = Convert.FromHexString(word.TrimStart('*'));
            for (var i = 0; i < (word[0] == '*' ? Repetitions : 1); i++)
                bytes.Write(piece);
        }

        return bytes.ToArray();
    }

    private static byte[] Message(byte tag, byte[] content)
    {
        var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        output.WriteRawTag(tag);
        output.WriteLength(content.Length);
        output.Flush();
        bytes.Write(content);
        return bytes.ToArray();
    }
}
