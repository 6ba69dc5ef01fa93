using System.Diagnostics;
using System.Text.Json;

namespace RaftKv.LibraryPrograms;

/// <summary>Asserts with the framework, and in the format of Antithesis.SDK's local output.</summary>
internal static class Assertions
{
    public static void Run(string kind)
    {
        Debug.WriteLine("This line goes nowhere.");
        switch (kind)
        {
            case "debug":
                try
                {
                    Debug.Assert(kind.Length == 0, "the stock is not negative");
                }
                catch (Exception problem)
                {
                    Console.WriteLine($"A handler cannot hide it: {problem.Message}");
                }

                break;
            case "trace":
                Trace.Assert(kind.Length == 0, "the stock is not negative");
                break;
            case "always":
                Send("Always", "the stock is not negative", hit: true, condition: true);
                Send("Always", "the stock is not negative", hit: true, condition: false);
                break;
            case "unreachable":
                Send("Unreachable", "an order is paid twice", hit: true, condition: false);
                break;
            default:
                Send("Unreachable", "an order is paid twice", hit: false, condition: false);
                Send("Sometimes", "the coin shows heads", hit: false, condition: false);
                Send("Sometimes", "the coin shows heads", hit: true, Random.Shared.Next(2) == 0);
                Send("Reachable", "a refund", hit: kind == "reaches", condition: kind == "reaches");
                break;
        }
    }

    private static void Send(string kind, string message, bool hit, bool condition) => File.AppendAllText(
        Environment.GetEnvironmentVariable("ANTITHESIS_SDK_LOCAL_OUTPUT")!,
        JsonSerializer.Serialize(new
        {
            antithesis_assert = new
            {
                display_type = kind,
                message,
                hit,
                condition,
                must_hit = kind != "Unreachable",
                location = new { file = "/src/Stock.cs", begin_line = 12 },
                details = new { stock = -1 },
            },
        }) + "\n");
}
