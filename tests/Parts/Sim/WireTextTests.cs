using System.Text;
using RaftKv.Sim.Programs;
using Xunit;

namespace RaftKv.Parts.Sim;

/// <summary>A trace shows the messages of well-known protocols as text.</summary>
public sealed class WireTextTests
{
    public static TheoryData<string, string> Messages => new()
    {
        { "PUT /orders/7 HTTP/1.1\r\nHost: a\r\n\r\n{\n  \"paid\": 1\n}", "PUT /orders/7 { \"paid\": 1 }" },
        { "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n", "200 OK abc" },
        { "HTTP/1.1 200 OK\r\n\r\n\u001b[2J", "200 OK (4 bytes)" },
        { "GET /\u001b[2J HTTP/1.1\r\n\r\n", "GET /\\u001b[2J" },
        { "\0\0\u0005\u0001\u0004\0\0\0\u0001\u0083\u0004\u0002/a\0\0\u0002\0\u0001\0\0\0\u0001hi", "POST /a hi" },
        { "\0\0\u0001\u0001\u0005\0\0\0\u0003\u008e", "500" },
        { "\0\0\0\u0004\u0001\0\0\0\0", "HTTP/2 settings" },
        { "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$2\r\n\0\0\r\n*1\r\n$4\r\nPING\r\n", "SET a (2 bytes); PING" },
        { "+OK\r\n:5\r\n$-1\r\n-ERR no\r\n", "OK; 5; (nil); ERR no" },
        { Postgres('Q', "BEGIN\0"), "BEGIN" },
        {
            Postgres('P', "\0SELECT $1, $2\0\0\0")
            + Postgres('B', "\0\0\0\u0001\0\u0001\0\u0002\0\0\0\u0004\0\0\0\u0007ÿÿÿÿ\0\0")
            + Postgres('D', "P\0") + Postgres('E', "\0\0\0\0\0") + Postgres('S', ""),
            "SELECT $1, $2 [7, NULL]"
        },
        { Postgres('D', "\0\u0001\0\0\0\u0002ok") + Postgres('C', "SELECT 1\0"), "(ok); SELECT 1" },
        { Postgres('E', "SERROR\0VERROR\0C40P01\0Mdeadlock detected\0\0"), "ERROR 40P01 deadlock detected" },
        { "hello\n", "hello" },
        { "\u0001\u0002\u0003", "" },
    };

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_message_has_its_text(string message, string text) =>
        Assert.Equal(text, new WireTexts().OfPlain(Encoding.Latin1.GetBytes(message)));

    [Theory]
    [MemberData(nameof(Messages))]
    public void A_cut_or_damaged_message_gives_one_harmless_line(string message, string _)
    {
        var bytes = Encoding.Latin1.GetBytes(message);
        for (var i = 0; i < bytes.Length; i++)
        {
            var variants = new byte[] { 0, 1, 0x39, 0x7F, 0xFF }
                .Select(byte[] (wrong) => [.. bytes[..i], wrong, .. bytes[(i + 1)..]]);
            foreach (var variant in variants.Append(bytes[..i]).Append(bytes[i..]))
                Assert.DoesNotContain(new WireTexts().Describe(variant), char.IsControl);
        }
    }

    private static string Postgres(char type, string body) => $"{type}\0\0\0{(char)(body.Length + 4)}{body}";
}
