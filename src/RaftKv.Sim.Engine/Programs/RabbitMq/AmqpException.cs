namespace RaftKv.Sim.Programs;

/// <summary>An error of AMQP 0-9-1. The broker closes the channel or the connection with it.</summary>
internal sealed class AmqpException(int code, string name, string details) : Exception($"{name} - {details}")
{
    public int Code => code;

    public bool ClosesConnection => code >= 500;

    public static AmqpException AccessRefused(string details) => new(403, "ACCESS_REFUSED", details);

    public static AmqpException NotFound(string details) => new(404, "NOT_FOUND", details);

    public static AmqpException Locked(string details) => new(405, "RESOURCE_LOCKED", details);

    public static AmqpException Precondition(string details) => new(406, "PRECONDITION_FAILED", details);

    public static AmqpException Malformed(string details) => new(501, "FRAME_ERROR", details);

    public static AmqpException Invalid(string details) => new(503, "COMMAND_INVALID", details);

    public static AmqpException Unexpected(string details) => new(505, "UNEXPECTED_FRAME", details);

    public static AmqpException NotAllowed(string details) => new(530, "NOT_ALLOWED", details);

    /// <summary>Returns the exception that fails the seed, for a feature that only the real broker has.</summary>
    public static UnsupportedProgramException Missing(string feature, string advice) =>
        new($"The simulator's stand-in for RabbitMQ does not support {feature}. {advice}");
}
