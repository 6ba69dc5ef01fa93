namespace RaftKv.SystemTests.Sim;

/// <summary>A text that resembles another one, and how each page shows it. Plain Russian and Greek stay.</summary>
internal static class LookAlikes
{
    private const string Plain = " - а ты в Москве - νερό - caf\u00E9";

    public const string Text = $"p\u0430y \u0441\u043E\u0440 x\u200Dy cafe\u0301{Plain}";

    public const string Shown = $@"p\u0430y \u0441\u043E\u0440 x\u200Dy cafe\u0301{Plain}";
}
